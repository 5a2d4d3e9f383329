package barnabas.runner;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.InvalidParameterException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGeneratorSpi;
import java.security.Provider;
import java.security.SecureRandom;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.util.concurrent.atomic.AtomicInteger;

/** Hands out RSA keys from files, in turn. The tests ask for several for each cluster, and the JVM needs seconds to generate one. */
final class PreparedKeys extends Provider {
    private static final long serialVersionUID = 1;
    private static final int BITS = 2048;

    private final File[] files;
    private final AtomicInteger taken = new AtomicInteger();

    /** Each file of the directory is a private key in PKCS #8. */
    PreparedKeys(Path directory) {
        super("PreparedKeys", "1", "RSA keys from files");
        files = directory.toFile().listFiles();
        putService(new Service(this, "KeyPairGenerator", "RSA", Generator.class.getName(), null, null) {
            @Override
            public Object newInstance(Object parameter) {
                return new Generator();
            }
        });
    }

    private final class Generator extends KeyPairGeneratorSpi {
        /** The exception makes the JVM try its next provider. */
        @Override
        public void initialize(int bits, SecureRandom random) {
            if (bits != BITS) throw new InvalidParameterException("no prepared key has " + bits + " bits");
        }

        @Override
        public KeyPair generateKeyPair() {
            File file = files[taken.getAndIncrement() % files.length];
            try {
                KeyFactory factory = KeyFactory.getInstance("RSA");
                RSAPrivateCrtKey key = (RSAPrivateCrtKey) factory.generatePrivate(new PKCS8EncodedKeySpec(Files.readAllBytes(file.toPath())));
                return new KeyPair(factory.generatePublic(new RSAPublicKeySpec(key.getModulus(), key.getPublicExponent())), key);
            } catch (GeneralSecurityException | IOException e) {
                throw new IllegalStateException(e);
            }
        }
    }
}

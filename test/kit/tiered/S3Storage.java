package io.aiven.kafka.tieredstorage.storage.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.aiven.kafka.tieredstorage.storage.*;
import java.io.*;
import java.net.*;
import java.nio.file.*;
import java.security.*;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * A bucket at s3.endpoint.url, addressed by path, with unsigned payloads. It has the name of Aiven's
 * backend, which is not on Maven Central. Keys must have no character that a URL escapes.
 */
public final class S3Storage implements StorageBackend {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'").withZone(ZoneOffset.UTC);
    private static final String UNSIGNED = "UNSIGNED-PAYLOAD";
    private static final String SIGNED_HEADERS = "host;x-amz-content-sha256;x-amz-date";

    private String bucketURL, region, accessKey, secretKey;

    @Override
    public void configure(Map<String, ?> settings) {
        bucketURL = Objects.requireNonNull(settings.get("s3.endpoint.url")) + "/" + settings.get("s3.bucket.name") + "/";
        region = (String) settings.get("s3.region");
        accessKey = (String) settings.get("aws.access.key.id");
        secretKey = (String) settings.get("aws.secret.access.key");
    }

    @Override
    public long upload(InputStream content, ObjectKey key) throws StorageBackendException {
        try {
            Path copy = Files.createTempFile("upload", null); // a PUT needs its length first
            try {
                long size = Files.copy(content, copy, StandardCopyOption.REPLACE_EXISTING);
                HttpURLConnection request = open("PUT", key);
                request.setDoOutput(true);
                request.setFixedLengthStreamingMode(size);
                try (OutputStream body = request.getOutputStream()) {
                    Files.copy(copy, body);
                }
                request.getInputStream().close();
                return size;
            } finally {
                Files.delete(copy);
            }
        } catch (IOException | GeneralSecurityException e) {
            throw new StorageBackendException("writing " + key.value(), e);
        }
    }

    @Override
    public InputStream fetch(ObjectKey key) throws StorageBackendException {
        return send("GET", key, null);
    }

    @Override
    public InputStream fetch(ObjectKey key, BytesRange range) throws StorageBackendException {
        if (range.isEmpty()) {
            return InputStream.nullInputStream();
        }
        return send("GET", key, "bytes=" + range.firstPosition() + "-" + range.lastPosition());
    }

    @Override
    public void delete(ObjectKey key) throws StorageBackendException {
        try {
            send("DELETE", key, null).close();
        } catch (IOException e) {
            throw new StorageBackendException("deleting " + key.value(), e);
        }
    }

    private InputStream send(String method, ObjectKey key, String range) throws StorageBackendException {
        try {
            HttpURLConnection request = open(method, key);
            if (range != null) {
                request.setRequestProperty("Range", range);
            }
            return request.getInputStream();
        } catch (FileNotFoundException e) {
            throw new KeyNotFoundException(this, key, e);
        } catch (IOException | GeneralSecurityException e) {
            throw new StorageBackendException(method + " " + key.value(), e);
        }
    }

    /** Returns a request with a signature of version 4. */
    private HttpURLConnection open(String method, ObjectKey key) throws IOException, GeneralSecurityException {
        URI uri = URI.create(bucketURL + key.value());
        String time = TIME.format(Instant.now());
        String scope = time.substring(0, 8) + "/" + region + "/s3/aws4_request";
        String canonical = String.join("\n", method, uri.getRawPath(), "", "host:" + uri.getAuthority(),
            "x-amz-content-sha256:" + UNSIGNED, "x-amz-date:" + time, "", SIGNED_HEADERS, UNSIGNED);
        String digest = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(canonical.getBytes(UTF_8)));
        byte[] signingKey = ("AWS4" + secretKey).getBytes(UTF_8);
        for (String part : scope.split("/")) {
            signingKey = hmac(signingKey, part);
        }
        byte[] signature = hmac(signingKey, String.join("\n", "AWS4-HMAC-SHA256", time, scope, digest));

        HttpURLConnection request = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
        request.setRequestMethod(method);
        request.setRequestProperty("x-amz-content-sha256", UNSIGNED);
        request.setRequestProperty("x-amz-date", time);
        request.setRequestProperty("Authorization", "AWS4-HMAC-SHA256 Credential=" + accessKey + "/" + scope
            + ", SignedHeaders=" + SIGNED_HEADERS + ", Signature=" + HexFormat.of().formatHex(signature));
        return request;
    }

    private static byte[] hmac(byte[] key, String text) throws GeneralSecurityException {
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(key, "HmacSHA256"));
        return mac.doFinal(text.getBytes(UTF_8));
    }
}

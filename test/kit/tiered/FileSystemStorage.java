package io.aiven.kafka.tieredstorage.storage.filesystem;

import io.aiven.kafka.tieredstorage.storage.*;
import java.io.*;
import java.nio.file.*;
import java.util.Map;

/** A directory as a store. It has the name of Aiven's backend, which is not on Maven Central. */
public final class FileSystemStorage implements StorageBackend {
    private String root;

    @Override
    public void configure(Map<String, ?> settings) {
        root = (String) settings.get("root");
    }

    private Path path(ObjectKey key) {
        return Path.of(root + "/" + key.value());
    }

    @Override
    public long upload(InputStream content, ObjectKey key) throws StorageBackendException {
        try {
            Files.createDirectories(path(key).getParent());
            return Files.copy(content, path(key), StandardCopyOption.REPLACE_EXISTING);
        } catch (IOException e) {
            throw new StorageBackendException("writing " + key.value(), e);
        }
    }

    @Override
    public InputStream fetch(ObjectKey key) throws StorageBackendException {
        try {
            return Files.newInputStream(path(key));
        } catch (NoSuchFileException e) {
            throw new KeyNotFoundException(this, key, e);
        } catch (IOException e) {
            throw new StorageBackendException("opening " + key.value(), e);
        }
    }

    @Override
    public InputStream fetch(ObjectKey key, BytesRange range) throws StorageBackendException {
        try (InputStream in = fetch(key)) {
            in.skipNBytes(range.firstPosition());
            return new ByteArrayInputStream(in.readNBytes(range.size()));
        } catch (IOException e) {
            throw new StorageBackendException("reading " + key.value(), e);
        }
    }

    @Override
    public void delete(ObjectKey key) throws StorageBackendException {
        try {
            Files.deleteIfExists(path(key));
        } catch (IOException e) {
            throw new StorageBackendException("deleting " + key.value(), e);
        }
    }
}

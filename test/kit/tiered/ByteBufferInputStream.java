package org.apache.kafka.common.utils;

import java.io.InputStream;
import java.nio.ByteBuffer;

/** Aiven's plug-in 1.0.0 uses a class of this name, which Apache Kafka 4.4 has moved. */
public final class ByteBufferInputStream extends InputStream {
    private final ByteBuffer source;

    public ByteBufferInputStream(ByteBuffer source) {
        this.source = source;
    }

    @Override
    public int available() {
        return source.remaining();
    }

    @Override
    public int read() {
        return available() == 0 ? -1 : Byte.toUnsignedInt(source.get());
    }

    @Override
    public int read(byte[] target, int at, int wanted) {
        int count = Math.min(wanted, available());
        source.get(target, at, count);
        return count == 0 && wanted > 0 ? -1 : count;
    }
}

package org.apache.kafka.common.utils;

import java.io.InputStream;
import java.nio.ByteBuffer;

// The plug-in needs a class of this name, which Apache Kafka 4.4 has moved.
public class ByteBufferInputStream extends InputStream {
    private final ByteBuffer rest;

    public ByteBufferInputStream(ByteBuffer content) { rest = content; }

    public int read() { return rest.hasRemaining() ? rest.get() & 0xff : -1; }
}

package barnabas.node;

import java.util.Arrays;
import java.util.List;

/** An entry of listeners or advertised.listeners. */
record Listener(String name, String host, int port) {
    static List<Listener> parseAll(String text) {
        return Arrays.stream(text.split(",")).map(String::trim).filter(entry -> !entry.isEmpty()).map(Listener::parse).toList();
    }

    private static Listener parse(String text) {
        int nameEnd = text.indexOf("://");
        int hostEnd = text.lastIndexOf(':');
        return new Listener(text.substring(0, nameEnd), text.substring(nameEnd + 3, hostEnd), Integer.parseInt(text.substring(hostEnd + 1)));
    }

    static Listener local(String name, int port) {
        return new Listener(name, "localhost", port);
    }

    @Override
    public String toString() {
        return name + "://" + host + ":" + port;
    }
}

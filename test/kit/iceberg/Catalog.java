import com.fasterxml.jackson.databind.ObjectMapper;
import jakarta.servlet.http.*;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.*;
import org.eclipse.jetty.ee10.servlet.*;
import org.eclipse.jetty.server.Server;

/** Apache Iceberg's REST catalog, and its generic reader at /rows. Arguments: a port, then catalog properties. */
public class Catalog {
  public static void main(String[] args) throws Exception {
    var properties = new HashMap<String, String>();
    for (int i = 1; i < args.length; i++) {
      String[] pair = args[i].split("=", 2);
      properties.put(pair[0], pair[1]);
    }
    var catalog = new JdbcCatalog();
    catalog.setConf(new org.apache.hadoop.conf.Configuration());
    catalog.initialize("test", properties);
    var handler = new ServletContextHandler();
    handler.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(catalog))), "/*");
    handler.addServlet(new ServletHolder(new HttpServlet() {
      @Override
      protected void doGet(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Table table = catalog.loadTable(TableIdentifier.parse(request.getParameter("table")));
        var scan = IcebergGenerics.read(table);
        String branch = request.getParameter("branch");
        if (!branch.isEmpty()) scan = scan.useSnapshot(table.snapshot(branch).snapshotId());
        var rows = new ArrayList<Object>();
        try (var records = scan.build()) {
          for (Record record : records) rows.add(plain(record));
        } catch (RuntimeException e) {
          response.setStatus(500);
          e.printStackTrace(response.getWriter());
          return;
        }
        new ObjectMapper().writeValue(response.getOutputStream(), rows);
      }
    }), "/rows");
    var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])));
    server.setHandler(handler);
    server.start();
  }

  /** Structs and maps become objects, bytes become hexadecimal, and other types that JSON lacks become text. */
  static Object plain(Object value) {
    var object = new TreeMap<String, Object>();
    if (value instanceof Record record) {
      record.struct().fields().forEach(f -> object.put(f.name(), plain(record.getField(f.name()))));
      object.remove("_pos"); // The reader adds it where there are position deletes.
      return object;
    } else if (value instanceof Map<?, ?> map) {
      map.forEach((k, v) -> object.put(String.valueOf(plain(k)), plain(v)));
      return object;
    } else if (value instanceof List<?> list) {
      return list.stream().map(Catalog::plain).toList();
    } else if (value instanceof ByteBuffer buffer) {
      return plain(org.apache.iceberg.util.ByteBuffers.toByteArray(buffer));
    } else if (value instanceof byte[] bytes) {
      return HexFormat.of().formatHex(bytes);
    } else if (value instanceof java.math.BigDecimal decimal) {
      return decimal.toPlainString();
    }
    return value == null || value instanceof Number || value instanceof Boolean ? value : value.toString();
  }
}

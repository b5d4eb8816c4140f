import com.sun.net.httpserver.HttpServer;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.concurrent.Executors;

/**
 * A mock shop. A POST of "EVENT OFFSET PERSON" admits the person, unless the event has already seen this offset or a
 * later one. Prints "EVENT PERSON MILLISECONDS" for each admission, and reports duplicates on standard error.
 *
 * <p>usage: Shop PORT
 */
class Shop {
  public static void main(String[] args) throws Exception {
    var lastOffsets = new HashMap<String, Long>(); // a real shop keeps them in its database
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
    server.createContext("/", exchange -> {
      var fields = new String(exchange.getRequestBody().readAllBytes()).split(" ");
      var event = fields[0];
      var offset = Long.parseLong(fields[1]);
      synchronized (lastOffsets) {
        if (offset > lastOffsets.getOrDefault(event, -1L)) {
          lastOffsets.put(event, offset);
          System.out.println(event + " " + fields[2] + " " + System.currentTimeMillis());
        } else {
          System.err.println(event + " " + fields[2]);
        }
      }
      try {
        Thread.sleep(2); // simulates processing time
      } catch (InterruptedException e) {
        throw new InterruptedIOException();
      }
      exchange.sendResponseHeaders(204, -1);
      exchange.close();
    });
    server.setExecutor(Executors.newFixedThreadPool(8));
    server.start();
  }
}

import com.sun.net.httpserver.HttpServer;
import java.io.InterruptedIOException;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.concurrent.Executors;

/**
 * Stands for the shop. "EVENT PLACE PERSON", sent by POST, lets the person in, unless this place or a later one had its
 * turn. Prints "EVENT PERSON MILLISECONDS" for each person let in, and to standard error who was sent again.
 *
 * <p>usage: Shop PORT
 */
class Shop {
  public static void main(String[] args) throws Exception {
    var lastPlaces = new HashMap<String, Long>(); // a real shop keeps them in its database
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
    server.createContext("/", exchange -> {
      var words = new String(exchange.getRequestBody().readAllBytes()).split(" ");
      var event = words[0];
      var place = Long.parseLong(words[1]);
      synchronized (lastPlaces) {
        if (place > lastPlaces.getOrDefault(event, -1L)) {
          lastPlaces.put(event, place);
          System.out.println(event + " " + words[2] + " " + System.currentTimeMillis());
        } else {
          System.err.println(event + " " + words[2]);
        }
      }
      try {
        Thread.sleep(2); // a real shop has more to do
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

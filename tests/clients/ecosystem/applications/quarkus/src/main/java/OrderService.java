import jakarta.enterprise.context.ApplicationScoped;
import org.eclipse.microprofile.reactive.messaging.Incoming;
import org.eclipse.microprofile.reactive.messaging.Outgoing;

/** Takes orders with Quarkus, from the topic of one channel to that of the other. One for "never" fails. */
@ApplicationScoped
public class OrderService {
    @Incoming("orders")
    @Outgoing("taken")
    public String take(String order) {
        if (order.startsWith("never")) {
            throw new IllegalStateException("cannot deliver " + order);
        }
        return order;
    }
}

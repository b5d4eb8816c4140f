import jakarta.enterprise.context.ApplicationScoped;
import org.eclipse.microprofile.reactive.messaging.Incoming;
import org.eclipse.microprofile.reactive.messaging.Outgoing;

/** Forwards orders from one channel's topic to another's with Quarkus. A "never" order fails. */
@ApplicationScoped
public class OrderService {
    @Incoming("orders")
    @Outgoing("taken")
    public String process(String order) {
        if (order.startsWith("never")) {
            throw new IllegalStateException("cannot deliver " + order);
        }
        return order;
    }
}

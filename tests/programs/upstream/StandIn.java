// A stand-in is any object that takes the calls of an object of Kafka, by the methods' names. What it lacks ends the test
// as one that needs Kafka's internals.
package moldau;

import java.lang.invoke.MethodType;
import java.lang.reflect.*;
import org.objenesis.ObjenesisHelper;

public final class StandIn {
    /** An Error, because the kits try again after an Exception or an AssertionError. */
    static final class NeedsInternals extends Error {
        /** What the current test has missed first, even if it has caught the error; or null. */
        static volatile String first;

        NeedsInternals(String what) {
            super(what);
            if (first == null) first = what;
        }
    }

    /** Returns an object of `type` whose calls go to `standIn`. `type` is an interface, or in Agent.REPLACEABLE. */
    static <T> T as(Class<T> type, Object standIn) {
        if (!type.isInterface()) return attach(ObjenesisHelper.newInstance(type), standIn);
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) ->
            call(standIn, type.getSimpleName(), method.getName(), arguments == null ? new Object[0] : arguments,
                 method.getReturnType())));
    }

    static <T> T attach(T object, Object standIn) {
        try {
            object.getClass().getField("standIn").set(object, standIn);
            return object;
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException(error);
        }
    }

    /** A result that is not of the type `returned` becomes the stand-in of one. */
    public static Object call(Object standIn, String type, String name, Object[] arguments, Class<?> returned) throws Throwable {
        for (Class<?> each = standIn.getClass(); each != null; each = each.getSuperclass()) {
            for (Method method : each.getDeclaredMethods()) {
                if (!method.getName().equals(name) || method.getParameterCount() != arguments.length) continue;
                try {
                    method.setAccessible(true);
                    Object result = method.invoke(standIn, arguments);
                    boolean fits = result == null || MethodType.methodType(returned).wrap().returnType().isInstance(result);
                    return fits ? result : as(returned, result);
                } catch (InvocationTargetException error) {
                    throw error.getCause();
                }
            }
        }
        throw new NeedsInternals(type + "." + name);
    }
}

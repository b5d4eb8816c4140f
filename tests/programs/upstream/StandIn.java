// A stand-in is any object that handles calls on behalf of a Kafka object, dispatched by method name. Calling a method
// that it does not implement aborts the test with the outcome "needs internals".
package moldau;

import java.lang.invoke.MethodType;
import java.lang.reflect.*;
import org.objenesis.ObjenesisHelper;

public final class StandIn {
    /** An Error, because the test kits retry after an Exception or an AssertionError. */
    static final class NeedsInternals extends Error {
        /** The first missing feature that the current test hit, even if it caught the error; null if none. */
        static volatile String first;

        NeedsInternals(String feature) {
            super(feature);
            if (first == null) first = feature;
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

    /** Dispatches a call. A result that is not an instance of `returnType` is wrapped as a stand-in for that type. */
    public static Object call(Object standIn, String type, String name, Object[] arguments, Class<?> returnType) throws Throwable {
        for (Class<?> each = standIn.getClass(); each != null; each = each.getSuperclass()) {
            for (Method method : each.getDeclaredMethods()) {
                if (!method.getName().equals(name) || method.getParameterCount() != arguments.length) continue;
                try {
                    method.setAccessible(true);
                    Object result = method.invoke(standIn, arguments);
                    boolean fits = result == null || MethodType.methodType(returnType).wrap().returnType().isInstance(result);
                    return fits ? result : as(returnType, result);
                } catch (InvocationTargetException error) {
                    throw error.getCause();
                }
            }
        }
        throw new NeedsInternals(type + "." + name);
    }
}

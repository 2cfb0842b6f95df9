// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import org.apache.catalina.connector.InputBuffer;
import org.apache.catalina.connector.OutputBuffer;
import org.apache.coyote.http11.Http11InputBuffer;
import org.apache.coyote.http11.InputFilter;
import org.apache.tomcat.util.http.MimeHeaders;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** All private fields of Tomcat that Keptlog uses. Any release of Tomcat may change them, so the server must also work without them. */
record TomcatFields(VarHandle bodyChars, VarHandle replyBytes, VarHandle inputFilters, VarHandle headers) {
    /** Null if one of them has changed; a warning has then been logged. */
    static final @Nullable TomcatFields FOUND = findAll();

    private static @Nullable TomcatFields findAll() {
        try {
            return new TomcatFields(
                    find(InputBuffer.class, "cb", CharBuffer.class),
                    find(OutputBuffer.class, "bb", ByteBuffer.class),
                    find(Http11InputBuffer.class, "filterLibrary", InputFilter[].class),
                    find(MimeHeaders.class, "headers", Object[].class));
        } catch (NoSuchFieldException e) {
            LoggerFactory.getLogger(TomcatFields.class)
                    .warn(
                            "This version of Tomcat has changed a private field, so waiting requests need three times as much memory,"
                                    + " and a small heap has room for fewer connections: field={}",
                            e.getMessage());
            return null;
        }
    }

    /** @throws NoSuchFieldException also if the field has another type, or has become static or final. Its message is the field's name */
    static VarHandle find(Class<?> owner, String name, Class<?> type) throws NoSuchFieldException {
        var changed = new NoSuchFieldException(owner.getSimpleName() + "." + name);
        try {
            VarHandle field = MethodHandles.privateLookupIn(owner, MethodHandles.lookup())
                    .unreflectVarHandle(owner.getDeclaredField(name));
            if (type.isAssignableFrom(field.varType())
                    && !field.coordinateTypes().isEmpty()
                    && field.isAccessModeSupported(VarHandle.AccessMode.SET)) {
                return field;
            }
        } catch (ReflectiveOperationException e) {
            changed.initCause(e);
        }
        throw changed;
    }
}

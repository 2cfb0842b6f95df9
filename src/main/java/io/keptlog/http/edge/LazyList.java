// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.edge;

import com.google.common.collect.ForwardingList;
import com.google.common.collect.Lists;
import java.util.List;
import java.util.function.Function;

/**
 * A long list in a reply whose elements are made one at a time while it is written, so that a slow reader holds only
 * their sources. {@link ReplyCharges} therefore charges little for it.
 */
public final class LazyList<E> extends ForwardingList<E> {
    private final List<E> elements;

    private LazyList(List<E> elements) {
        this.elements = elements;
    }

    public static <S, E> List<E> of(List<S> sources, Function<S, E> element) {
        return new LazyList<>(Lists.transform(sources, element::apply));
    }

    @Override
    protected List<E> delegate() {
        return elements;
    }
}

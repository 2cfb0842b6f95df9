// SPDX-License-Identifier: Apache-2.0
package io.keptlog.domain.catalog;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;

/**
 * The catalog's memory of definitions files, which keeps an old file from undoing later changes. Each list has its newest entry last, and forgets the
 * oldest when it is full. Stored as JSON: the names of the components must not change.
 *
 * @param files the fingerprints of the files that nodes have applied at their start
 * @param nodes the file with which each node last started
 * @param secrets the notes of {@link DeclaredSecrets}
 * @param knownFiles what each file has declared, whoever has applied it
 */
public record AppliedDefinitions(
        List<String> files, List<NodeFile> nodes, List<String> secrets, List<KnownFile> knownFiles) {
    public static final AppliedDefinitions NONE = new AppliedDefinitions(List.of(), List.of(), List.of(), List.of());

    private static final int FILES_MAX = 100;
    private static final int NODES_MAX = 100;

    public record NodeFile(String node, String fingerprint) {}

    public AppliedDefinitions {
        files = newest(files, FILES_MAX);
        nodes = newest(nodes, NODES_MAX);
        secrets = newest(secrets, DeclaredSecrets.NOTES_MAX);
        knownFiles = List.copyOf(knownFiles);
    }

    private static <T> List<T> newest(List<T> all, int max) {
        return List.copyOf(all.subList(Math.max(0, all.size() - max), all.size()));
    }

    /**
     * Whether a node that starts with this file must apply it. A known node does so if its file has changed, also back to an earlier one, unless another node
     * has just done it. A new node applies only a file that no node has applied.
     */
    public boolean isDue(NodeFile start) {
        if (nodes.stream().noneMatch(known -> known.node.equals(start.node))) {
            return !files.contains(start.fingerprint);
        }
        return !nodes.contains(start) && !files.getLast().equals(start.fingerprint);
    }

    public AppliedDefinitions after(NodeFile start) {
        if (nodes.contains(start)) {
            return this;
        }
        var newFiles = new LinkedHashSet<>(files);
        if (isDue(start)) {
            newFiles.addLast(start.fingerprint);
        }
        var newNodes = new ArrayList<>(nodes);
        newNodes.removeIf(known -> known.node.equals(start.node));
        newNodes.add(start);
        return new AppliedDefinitions(List.copyOf(newFiles), newNodes, secrets, knownFiles);
    }

    public AppliedDefinitions withSecrets(Collection<String> marks) {
        return new AppliedDefinitions(files, nodes, List.copyOf(marks), knownFiles);
    }

    public AppliedDefinitions withKnownFiles(List<KnownFile> known) {
        return new AppliedDefinitions(files, nodes, secrets, known);
    }

    /** Once somebody has activated a user whom a file has dropped, a later deactivation is theirs, and no file undoes it. */
    AppliedDefinitions afterActivating(UserEntry user) {
        Map.Entry<String, String> dropped = Map.entry(KnownFile.keyOf(user), KnownFile.DROPPED);
        return withKnownFiles(knownFiles.stream()
                .map(file -> file.withoutNotes(dropped::equals))
                .toList());
    }
}

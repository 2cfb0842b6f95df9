// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli.client;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.keptlog.cli.terminal.Output;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/** The connection profiles of a user: keptlog/profiles.json below XDG_CONFIG_HOME or ~/.config. It contains no secrets, only where they are. */
public final class Profiles {
    private final Path file;
    private final Content content;

    private Profiles(Path file, Content content) {
        this.file = file;
        this.content = content;
    }

    /** The connection to one server. All paths are absolute. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Profile(
            @Nullable String url,
            @Nullable String username,
            @Nullable Path passwordFile,
            @Nullable Path tokenFile,
            @Nullable Path caFile) {
        static final Profile NONE = new Profile(null, null, null, null, null);
    }

    private record Content(@Nullable String current, Map<String, Profile> profiles) {}

    public static Profiles load(Map<String, String> environment) throws IOException {
        Path file = UserFiles.path(environment, "profiles.json");
        if (!Files.exists(file)) {
            return new Profiles(file, new Content(null, new TreeMap<>()));
        }
        try {
            Content content = Output.JSON.readValue(Files.readAllBytes(file), Content.class);
            if (content == null || content.profiles() == null) {
                throw new IOException("Can't read the profiles in " + file + ": the member 'profiles' is missing.");
            }
            return new Profiles(file, new Content(content.current(), new TreeMap<>(content.profiles())));
        } catch (JacksonException e) {
            throw new IOException("Can't read the profiles in " + file + ": " + e.getOriginalMessage(), e);
        }
    }

    public Map<String, Profile> all() {
        return content.profiles();
    }

    @Nullable
    public String currentName() {
        return content.current();
    }

    /** The profile in use, or an empty one. */
    Profile current() {
        return content.profiles().getOrDefault(String.valueOf(content.current()), Profile.NONE);
    }

    public Profile get(String name) throws IOException {
        Profile found = content.profiles().get(name);
        if (found == null) {
            throw new IOException("There is no profile '" + name + "'. 'keptlog profile list' shows all profiles.");
        }
        return found;
    }

    /** Adds or replaces a profile and uses it from now on. */
    public void put(String name, Profile profile) throws IOException {
        content.profiles().put(name, profile);
        save(name);
    }

    public void use(String name) throws IOException {
        get(name);
        save(name);
    }

    public void delete(String name) throws IOException {
        get(name);
        content.profiles().remove(name);
        save(name.equals(content.current()) ? null : content.current());
    }

    private void save(@Nullable String current) throws IOException {
        UserFiles.replace(file, Output.json(new Content(current, content.profiles())));
    }
}

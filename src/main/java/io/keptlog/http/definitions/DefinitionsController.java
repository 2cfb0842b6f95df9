// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.definitions;

import io.keptlog.access.AccessControl;
import io.keptlog.access.AuditLog;
import io.keptlog.access.Caller;
import io.keptlog.domain.ErrorCode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.http.edge.ApiPaths;
import io.keptlog.http.edge.RequestId;
import io.keptlog.http.extras.ChecksExtras;
import io.keptlog.http.extras.Extras;
import io.keptlog.http.extras.StrictBody;
import io.keptlog.service.definitions.Applicant;
import io.keptlog.service.definitions.DefinitionsFile;
import io.keptlog.service.definitions.DefinitionsService;
import io.keptlog.service.definitions.Outcome;
import io.swagger.v3.oas.annotations.Operation;
import io.swagger.v3.oas.annotations.Parameter;
import io.swagger.v3.oas.annotations.media.Content;
import io.swagger.v3.oas.annotations.media.Schema;
import io.swagger.v3.oas.annotations.parameters.RequestBody;
import io.swagger.v3.oas.annotations.tags.Tag;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import jakarta.validation.constraints.NotNull;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import tools.jackson.databind.json.JsonMapper;

/** Applies and exports definitions files. */
@Tag(name = "Definitions")
@RestController
@RequestMapping(ApiPaths.DEFINITIONS)
class DefinitionsController {
    private static final Extras.Known NO_PARAMETERS = new Extras.Known(Set.of(), List.of());

    private final DefinitionsService definitions;
    private final AccessControl access;
    private final JsonMapper mapper;

    DefinitionsController(DefinitionsService definitions, AccessControl access, JsonMapper mapper) {
        this.definitions = definitions;
        this.access = access;
        this.mapper = mapper;
    }

    @Operation(
            summary = "Export the definitions",
            description = "Has the topics that you may read and the users whom you may change, without secrets.")
    @GetMapping
    ExportedDefinitions exportDefinitions(
            @Parameter(
                            description = "The format of the text.",
                            schema =
                                    @Schema(
                                            allowableValues = {"yaml", "json"},
                                            defaultValue = "yaml"))
                    @RequestParam(name = "format", defaultValue = "yaml")
                    String format) {
        if (!format.equals("yaml") && !format.equals("json")) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, "'format' must be yaml or json.", "format");
        }
        DefinitionsService.Export export = definitions.export(access.caller().userId(), format.equals("json"));
        return new ExportedDefinitions(export.text(), export.warnings());
    }

    @Operation(
            summary = "Apply a definitions file",
            description =
                    "Needs the permissions for each change. Makes all changes or none. What an earlier version of the file has declared and this one drops is reset or switched off. Only tokens and keys are deleted. An error names the line.",
            requestBody =
                    @RequestBody(
                            required = true,
                            content =
                                    @Content(
                                            mediaType = "application/json",
                                            schema = @Schema(implementation = ApplyDefinitions.class))))
    @PostMapping
    @ChecksExtras
    DefinitionsOutcome applyDefinitions(HttpServletRequest http, HttpServletResponse response) throws IOException {
        // A dry run that is misspelled or misplaced must not become a real one.
        ApplyDefinitions request = StrictBody.readLarge(
                http, mapper, ApplyDefinitions.class, List.of("text", "variables", "location", "dry_run"));
        Extras.refuseAll(http, NO_PARAMETERS);
        if (request.text() == null) {
            throw new KeptlogException(ErrorCode.BAD_REQUEST, "'text' is missing.", "text");
        }
        Caller caller = access.caller();
        boolean dryRun = Boolean.TRUE.equals(request.dryRun());
        Outcome outcome = definitions.apply(
                new DefinitionsFile(
                        request.text(),
                        Objects.requireNonNullElse(request.variables(), Map.of()),
                        Objects.requireNonNullElse(request.location(), "")),
                new Applicant(access.actingFor(caller.userId()), access::changing, access::granting),
                dryRun);
        if (!dryRun) {
            outcome.changes().forEach(change -> audit(caller, change, RequestId.ensure(response)));
        }
        return new DefinitionsOutcome(
                outcome.changes().stream()
                        .map(change -> new DefinitionChange(
                                change.action(),
                                change.resource().kind(),
                                change.resource().name(),
                                change.details()))
                        .toList(),
                outcome.undeclared().stream()
                        .map(one -> new UndeclaredResource(one.kind(), one.name()))
                        .toList(),
                outcome.warnings());
    }

    private static void audit(Caller caller, Outcome.Change change, String requestId) {
        Map<String, Object> entry = new LinkedHashMap<>();
        entry.put("event", "definitionApplied");
        entry.put("result", "done");
        AuditLog.putCaller(entry, caller);
        entry.put("subject", change.toString());
        entry.put("request_id", requestId);
        AuditLog.write(entry);
    }

    @Schema(example = "{\"text\": \"streams: {shop: {queues: {mails: {lease: 60s}}}}\", \"dry_run\": true}")
    record ApplyDefinitions(
            @NotNull @Schema(description = "The file, in YAML or JSON.", example = "streams: {shop: {}}")
            String text,

            @Nullable
            @Schema(
                    description =
                            "The value of each reference in the file, by the text between its braces without a default. The server looks up none itself.")
            Map<String, String> variables,

            @Nullable
            @Schema(
                    description =
                            "The machine and the path of the file, which help to recognise one that has no name. The server reads nothing from there.",
                    example = "laptop:/srv/shop/keptlog.yaml")
            String location,

            @Nullable @Schema(description = "Only reports the changes.")
            Boolean dryRun) {
        @Override
        public String toString() {
            return "ApplyDefinitions";
        }
    }

    record ExportedDefinitions(
            @Schema(description = "The file.") String text,

            @Schema(description = "What the file lacks, and why a new server would refuse it.")
            List<String> warnings) {}

    record DefinitionsOutcome(
            List<DefinitionChange> changes,

            @Schema(description = "These exist although the file does not name them, and stay as they are.")
            List<UndeclaredResource> undeclared,

            List<String> warnings) {}

    record DefinitionChange(
            @Schema(description = "create, update, or delete for a token or an access key that a list has dropped.")
            String action,

            @Schema(
                    description =
                            "stream, topic, group, queue, sns_topic, subscription, inbox, schedule, user, access_key or token.")
            String kind,

            @Schema(description = "With the names of its parents, such as shop/orders/billing.")
            String name,

            @Schema(description = "The differences, for people to read.")
            List<String> details) {}

    record UndeclaredResource(
            @Schema(description = "As for a change, or option.")
            String kind,

            String name) {}
}

// SPDX-License-Identifier: Apache-2.0
package io.keptlog.http.aws;

import com.google.common.base.Strings;
import com.google.common.collect.Maps;
import io.keptlog.access.SignatureCheck;
import io.keptlog.access.SignatureCheck.Signer;
import io.keptlog.access.SignatureV4;
import io.keptlog.domain.DevelopmentMode;
import io.keptlog.domain.KeptlogException;
import io.keptlog.domain.catalog.CallerCheck;
import io.keptlog.domain.catalog.CatalogLease;
import io.keptlog.http.ServerUrl;
import io.keptlog.http.edge.Admission;
import io.keptlog.http.edge.ConfirmedReply;
import io.keptlog.http.edge.FastRoute;
import io.keptlog.http.edge.FastRoutes;
import io.keptlog.http.edge.HttpSettings;
import io.keptlog.http.edge.MessageBody;
import io.keptlog.http.edge.RequestId;
import io.keptlog.http.edge.SignedRoute;
import io.keptlog.http.headers.ReplyHeader;
import io.keptlog.service.sqs.Account;
import io.keptlog.service.sqs.SqsError;
import io.keptlog.service.sqs.SqsException;
import io.keptlog.service.status.ClientRegistry;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletRequestWrapper;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.codec.digest.DigestUtils;
import org.jspecify.annotations.Nullable;
import org.springframework.http.HttpHeaders;
import org.springframework.http.MediaType;
import org.springframework.stereotype.Component;

/** Handles a request for a service of AWS: finds its key, reads its body, checks its signature, and passes it to its {@link AwsService}. */
@Component
class AwsRoute implements SignedRoute {
    /** That of an account or of a queue. */
    private static final Pattern ACCOUNT_PATH = Pattern.compile("/[0-9]{12}(/[^/]+)?/?");

    /** ElasticMQ's /queue/NAME and LocalStack's /queue/REGION/ACCOUNT/NAME, which only {@code keptlog dev} serves. */
    private static final Pattern EMULATOR_PATH = Pattern.compile("/queue(/[^/]+/[0-9]{12})?/[^/]+/?");

    private static final Pattern QUERY_WITH_ACTION = Pattern.compile("(^|&)Action=");

    private static final Pattern SIGNED_FOR = Pattern.compile("/([a-z0-9-]{1,40})/aws4_request");
    private static final String JSON_TARGET_PREFIX = "AmazonSQS.";
    private static final String TARGET = Target.class.getName();

    private final SignatureCheck signatures;
    private final CatalogLease lease;
    private final ClientRegistry clients;
    private final HttpSettings settings;
    private final Map<String, AwsService> services;
    private final AwsService sqs;
    private final boolean isForDevelopment;

    AwsRoute(
            SignatureCheck signatures,
            CatalogLease lease,
            ClientRegistry clients,
            HttpSettings settings,
            List<AwsService> services,
            Optional<DevelopmentMode> development) {
        this.isForDevelopment = development.isPresent();
        this.signatures = signatures;
        this.lease = lease;
        this.clients = clients;
        this.settings = settings;
        this.services = Maps.uniqueIndex(services, service -> service.service().signingName());
        this.sqs = Objects.requireNonNull(this.services.get(SignatureV4.Service.SQS.signingName()));
    }

    /** The service and the action of a request. The action of a form is empty until its body has been read. */
    private record Target(AwsService service, String action) {}

    @Override
    public @Nullable String name(HttpServletRequest request) {
        if (!(isEndpoint(request.getRequestURI()) || isSigned(request))
                || !(isJsonProtocol(request) || isQueryProtocol(request))) {
            return null;
        }
        Target target = targetOf(request);
        return target.service().meterName(target.action());
    }

    /** Only SQS has a JSON protocol. It also refuses what is meant for none of the services. */
    private Target targetOf(HttpServletRequest request) {
        if (isJsonProtocol(request)) {
            String target = Strings.nullToEmpty(request.getHeader(SignatureV4.TARGET_HEADER));
            return new Target(
                    sqs, target.startsWith(JSON_TARGET_PREFIX) ? target.substring(JSON_TARGET_PREFIX.length()) : "");
        }
        if (request.getAttribute(TARGET) instanceof Target known) {
            return known;
        }
        var target = new Target(services.getOrDefault(signedFor(request), sqs), "");
        request.setAttribute(TARGET, target);
        return target;
    }

    private static void aim(HttpServletRequest request, AwsService service, String action) {
        request.setAttribute(TARGET, new Target(service, action));
        request.setAttribute(FastRoutes.METERED_NAME, service.meterName(action));
    }

    private static String signedFor(HttpServletRequest request) {
        Matcher service = SIGNED_FOR.matcher(Strings.nullToEmpty(request.getHeader(HttpHeaders.AUTHORIZATION)));
        return service.find() ? service.group(1) : SignatureV4.Service.SQS.signingName();
    }

    /** Every request comes by here, so a look at one character spares most of them the pattern. */
    private boolean isEndpoint(String path) {
        return path.equals("/")
                || (isForDevelopment && EMULATOR_PATH.matcher(path).matches())
                || (path.length() > 1
                        && Character.isDigit(path.charAt(1))
                        && ACCOUNT_PATH.matcher(path).matches());
    }

    private static boolean isSigned(HttpServletRequest request) {
        return SignatureV4.isIn(request.getHeader(HttpHeaders.AUTHORIZATION));
    }

    private static boolean isJsonProtocol(HttpServletRequest request) {
        return request.getMethod().equals("POST")
                && (request.getHeader(SignatureV4.TARGET_HEADER) != null || hasType(request, AwsCall.JSON_TYPE));
    }

    private static boolean isQueryProtocol(HttpServletRequest request) {
        String query = request.getQueryString();
        return (request.getMethod().equals("POST") && hasType(request, MediaType.APPLICATION_FORM_URLENCODED_VALUE))
                || (query != null && QUERY_WITH_ACTION.matcher(query).find());
    }

    private static boolean hasType(HttpServletRequest request, String type) {
        String sent = request.getContentType();
        return sent != null && sent.regionMatches(true, 0, type, 0, type.length());
    }

    @Override
    public void serve(HttpServletRequest request, HttpServletResponse response, Admission admission)
            throws IOException {
        ReplyHeader.SQS_REQUEST_ID.set(response, RequestId.ensure(response));
        if (!isEndpoint(request.getRequestURI())) {
            throw new SqsException(
                    SqsError.INVALID_ADDRESS,
                    "SQS and SNS are not served at this path. Set the client's endpoint to " + ServerUrl.of(request)
                            + ".");
        }
        boolean form = !isJsonProtocol(request);
        if (form && !isSigned(request)) {
            admission.admit(null, FastRoute.Body.SMALL, this::serveUnsigned);
            return;
        }
        if (form && !services.containsKey(signedFor(request))) {
            throw new SqsException(
                    SqsError.INVALID_ACTION,
                    "This server does not offer " + signedFor(request).toUpperCase(Locale.ROOT)
                            + ". If the call is meant for AWS, set AWS_ENDPOINT_URL_SQS and AWS_ENDPOINT_URL_SNS instead of an endpoint for all services.");
        }
        Signer signer = signatures.identify(
                request.getHeader(HttpHeaders.AUTHORIZATION),
                request.getHeader("X-Amz-Security-Token"),
                request.getRemoteAddr());
        admission.admit(signer.caller(), FastRoute.Body.SIGNED, (admitted, reply) -> {
            AwsCall call = read(signer, form, admitted, reply);
            clients.seen(call.account().userId(), request.getRemoteAddr());
            if (call.service().mayChangeCatalog(call.action())) {
                try (var confirmed = new ConfirmedReply(reply, lease)) {
                    call.service().serve(call.replyingWith(confirmed));
                }
            } else {
                call.service().serve(call);
            }
        });
    }

    private void serveUnsigned(HttpServletRequest request, HttpServletResponse response) throws IOException {
        Parameters given =
                Form.parse(request.getQueryString(), request.getInputStream().readAllBytes());
        String action = actionOf(given);
        for (AwsService service : services.values()) {
            aim(request, service, action);
            if (service.serveUnsigned(action, given, request, response)) {
                return;
            }
        }
        aim(request, sqs, "");
        throw signatures.unsigned();
    }

    private static String actionOf(Parameters form) {
        return Strings.nullToEmpty(form.text("Action")).strip();
    }

    private AwsCall read(Signer signer, boolean form, HttpServletRequest request, HttpServletResponse response)
            throws IOException {
        Target target = targetOf(request);
        AwsService service = target.service();
        MessageBody admitted = MessageBody.of(request);
        byte[] body = admitted.readSigned(
                form ? Math.max(service.sendMaxBytes(), settings.plainBodyBytes()) : maxBytes(service, target.action()),
                service.sends(target.action()));
        String digest = DigestUtils.sha256Hex(body);
        verify(signer, service.service(), request, digest);
        Parameters given = form ? Form.parse(request.getQueryString(), body) : Parameters.parse(body);
        String action = form ? actionOf(given) : target.action();
        if (form) {
            aim(request, service, action);
            admitted.admitAgain(maxBytes(service, action), service.sends(action));
        }
        var account = new Account(
                signer.key().entry().streamId(),
                signer.key().stream().accountId(),
                signer.signature().region(),
                signer.key().user().id());
        return new AwsCall(service, action, form, isForDevelopment, signer, account, given, digest, request, response);
    }

    private long maxBytes(AwsService service, String action) {
        return service.sends(action) ? service.sendMaxBytes() : settings.plainBodyBytes();
    }

    private void verify(Signer signer, SignatureV4.Service service, HttpServletRequest request, String bodyDigest) {
        signatures.verify(
                signer,
                new SignatureV4.SignedRequest(
                        service,
                        request.getMethod(),
                        pathAsSent(request),
                        request.getQueryString(),
                        name -> Collections.list(request.getHeaders(name)),
                        bodyDigest),
                request.getRemoteAddr());
        // A body may take minutes to arrive.
        CallerCheck.current().isSignedWith(() -> signatures.recheck(signer));
        CallerCheck.current().now();
    }

    /** With the prefix that the server runs below. */
    private static String pathAsSent(HttpServletRequest request) {
        ServletRequest sent = request;
        while (sent instanceof ServletRequestWrapper wrapper) {
            sent = wrapper.getRequest();
        }
        return ((HttpServletRequest) sent).getRequestURI();
    }

    @Override
    public void refuse(HttpServletRequest request, HttpServletResponse response, KeptlogException error)
            throws IOException {
        Target target = targetOf(request);
        target.service().refuse(target.action(), !isJsonProtocol(request), response, error);
    }
}

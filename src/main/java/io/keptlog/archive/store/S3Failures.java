// SPDX-License-Identifier: Apache-2.0
package io.keptlog.archive.store;

import com.google.common.base.Ascii;
import com.google.common.base.Splitter;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** Turns the SDK's exceptions into one line that has the store's own words, and says what to do. */
final class S3Failures {
    private static final int QUOTE_MAX = 600;

    /** What a source of credentials says when nobody has tried to configure it. */
    private static final Pattern NOT_CONFIGURED = Pattern.compile(
            "Access key must be specified|AWS_WEB_IDENTITY_TOKEN_FILE.* must be set|no credentials for profile 'default'"
                    + "|neither AWS_CONTAINER_CREDENTIALS|IMDS credentials have been disabled");

    private S3Failures() {}

    /** @param what completes "The archive cannot …" */
    static IOException failed(String what, RuntimeException e) {
        return new IOException("The archive cannot " + what + ": " + reason(e), e);
    }

    /** Returns the store's error code, or an empty string if the store has not answered with one. */
    static String code(RuntimeException e) {
        return e instanceof S3Exception answer && answer.awsErrorDetails() != null
                ? Objects.toString(answer.awsErrorDetails().errorCode(), "")
                : "";
    }

    static String reason(RuntimeException e) {
        String message = String.valueOf(e.getMessage());
        if (e instanceof S3Exception answer && answer.awsErrorDetails() != null) {
            return answered(answer);
        }
        if (message.startsWith("Unable to load credentials")) {
            return noCredentials(message);
        }
        if (message.startsWith("Unable to load region")) {
            return "its region is unknown; set AWS_REGION, or add ?region=… to the URL";
        }
        return line(message);
    }

    private static String answered(S3Exception answer) {
        AwsErrorDetails details = answer.awsErrorDetails();
        String said = line(Objects.toString(details.errorMessage(), ""));
        boolean mayBeMisdirected = List.of(301, 307, 400).contains(answer.statusCode());
        String region = mayBeMisdirected && details.sdkHttpResponse() != null
                ? details.sdkHttpResponse()
                        .firstMatchingHeader("x-amz-bucket-region")
                        .orElse("")
                : "";
        return ("the store answered " + answer.statusCode() + " " + line(code(answer))).strip()
                + (said.isEmpty() || said.equals(code(answer)) ? "" : " (" + said + ")")
                + (region.isEmpty() ? "" : "; the bucket's region is " + line(region));
    }

    /**
     * Explains why no credentials were found. The SDK's message describes its whole chain of sources, and then each
     * source's error. This keeps only the errors of sources that somebody has tried to configure.
     */
    private static String noCredentials(String message) {
        if (message.matches("(?s).*'(sso|signin)' service module.*")) {
            return "Keptlog cannot use a profile that logs in through a browser (SSO). Run"
                    + " eval \"$(aws configure export-credentials --format env)\" first, or give the machine a role";
        }
        List<String> tried = Splitter.onPattern("(?:\\) : \\[|, )(?=\\w+CredentialsProvider\\()")
                .splitToStream(message.substring(Math.max(0, message.indexOf(") : ["))))
                .filter(source ->
                        !source.isBlank() && !NOT_CONFIGURED.matcher(source).find())
                .map(source -> source.replaceFirst("(?s)^(\\w+)CredentialsProvider\\(.*?\\): ", "$1: ")
                        .replaceFirst("(?s): ProfileFile\\(.*|]$", "")
                        .replaceAll("(?<=\\s)/\\S+", "(a file)"))
                .map(S3Failures::line)
                .toList();
        return "there are no credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the machine a role"
                + (tried.isEmpty() ? "" : ". These sources failed: " + String.join("; ", tried));
    }

    private static String line(String text) {
        return Ascii.truncate(text.replaceAll("[\\p{Cc}\\s]+", " ").strip(), QUOTE_MAX, "…");
    }
}

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.HexFormat;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** An S3 bucket with a path-style address. Requests are signed with Signature Version 4, but their bodies are not. */
record S3Backend(String endpoint, String bucket, String region, String keyId, String secret) implements Backend {
    private static final HttpClient CLIENT =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).proxy(HttpClient.Builder.NO_PROXY).build();
    private static final String ALGORITHM = "AWS4-HMAC-SHA256";
    private static final String UNSIGNED = "UNSIGNED-PAYLOAD";
    private static final String SIGNED_HEADERS = "host;x-amz-content-sha256;x-amz-date";

    @Override
    public void put(String key, Path file) throws IOException {
        send("PUT", key, BodyPublishers.ofFile(file), null).close();
    }

    @Override
    public void put(String key, byte[] content) throws IOException {
        send("PUT", key, BodyPublishers.ofByteArray(content), null).close();
    }

    @Override
    public byte[] get(String key) throws IOException {
        try (InputStream body = send("GET", key, BodyPublishers.noBody(), null)) {
            return body.readAllBytes();
        }
    }

    @Override
    public InputStream open(String key, long position, int size) throws IOException {
        return send("GET", key, BodyPublishers.noBody(), "bytes=" + position + "-" + (position + size - 1));
    }

    @Override
    public void delete(String key) throws IOException {
        send("DELETE", key, BodyPublishers.noBody(), null).close();
    }

    private InputStream send(String method, String key, BodyPublisher body, String range) throws IOException {
        String path = URLEncoder.encode(key, UTF_8).replace("%2F", "/").replace("+", "%20");
        URI uri = URI.create(endpoint + "/" + bucket + "/" + path);
        String time = ZonedDateTime.now(ZoneOffset.UTC).format(DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss'Z'"));
        try {
            HttpRequest.Builder request = HttpRequest.newBuilder(uri).method(method, body).headers(
                    "x-amz-date", time, "x-amz-content-sha256", UNSIGNED, "Authorization", authorization(method, uri, time));
            if (range != null) request.header("Range", range);
            HttpResponse<InputStream> response = CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
            if (response.statusCode() / 100 == 2) return response.body();
            try (InputStream error = response.body()) {
                String text = method + " " + uri + ": " + response.statusCode() + " " + new String(error.readAllBytes(), UTF_8);
                throw response.statusCode() == 404 ? new NoSuchFileException(text) : new IOException(text);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException(method + " " + uri);
        } catch (GeneralSecurityException e) {
            throw new IOException(e);
        }
    }

    private String authorization(String method, URI uri, String time) throws GeneralSecurityException {
        String request = String.join("\n", method, uri.getRawPath(), "", "host:" + uri.getRawAuthority(),
                "x-amz-content-sha256:" + UNSIGNED, "x-amz-date:" + time, "", SIGNED_HEADERS, UNSIGNED);
        String digest = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(request.getBytes(UTF_8)));
        String scope = time.substring(0, 8) + "/" + region + "/s3/aws4_request";
        byte[] key = ("AWS4" + secret).getBytes(UTF_8);
        for (String part : scope.split("/")) key = hmac(key, part);
        String signature = HexFormat.of().formatHex(hmac(key, String.join("\n", ALGORITHM, time, scope, digest)));
        return ALGORITHM + " Credential=" + keyId + "/" + scope + ", SignedHeaders=" + SIGNED_HEADERS + ", Signature=" + signature;
    }

    private static byte[] hmac(byte[] key, String text) throws GeneralSecurityException {
        Mac mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(key, "HmacSHA256"));
        return mac.doFinal(text.getBytes(UTF_8));
    }
}

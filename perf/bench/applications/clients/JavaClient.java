import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.WebSocket;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Java's HttpClient against the web application. Each case has a new client. */
public final class JavaClient {
    private static final URI URL = URI.create(System.getenv("SUITE_URL"));
    private static final HttpClient.Version VERSION =
            System.getenv("SUITE_VERSION").equals("2") ? HttpClient.Version.HTTP_2 : HttpClient.Version.HTTP_1_1;
    /** More than the windows and buffers of a shard. */
    private static final byte[] LARGE = "a pattern of 23 letters".repeat(100_000).getBytes(UTF_8);

    private interface Case {
        Object run(JavaClient client) throws Exception;
    }

    private final HttpClient http;

    private JavaClient() throws Exception {
        var authorities = KeyStore.getInstance("PKCS12");
        authorities.load(null, null);
        try (var file = new FileInputStream(System.getenv("SUITE_AUTHORITY_FILE"))) {
            authorities.setCertificateEntry("suite", CertificateFactory.getInstance("X.509").generateCertificate(file));
        }
        var trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(authorities);
        var tls = SSLContext.getInstance("TLS");
        tls.init(null, trust.getTrustManagers(), null);
        http = HttpClient.newBuilder()
                // In clear text, the default asks for an upgrade to h2c, which servers can ignore.
                .version(URL.getScheme().equals("http") ? HttpClient.Version.HTTP_2 : VERSION)
                .sslContext(tls)
                .cookieHandler(new CookieManager())
                .followRedirects(HttpClient.Redirect.NORMAL)
                .build();
    }

    public static void main(String[] arguments) {
        report("POST without a body", client -> client.text(to("/echo").POST(BodyPublishers.noBody())));
        report("upload with a length", client -> client.text(upload("/echo")));
        report("upload of a stream", client ->
                client.text(to("/echo").POST(BodyPublishers.ofInputStream(() -> new ByteArrayInputStream(LARGE)))));
        report("upload after 100 Continue", client -> client.text(upload("/echo").expectContinue(true)));
        report("POST after a redirect", client -> client.text(to("/redirect").POST(BodyPublishers.ofString("text"))));
        report("responses without a body", JavaClient::withoutBody);
        report("download", JavaClient::download);
        report("many cookies", JavaClient::manyCookies);
        report("60 requests at once", JavaClient::manyRequests);
        report("server-sent events", JavaClient::events);
        if (!System.getenv("SUITE_SERVER").equals("node-h2c")) {
            report("WebSocket", JavaClient::webSocket);
        }
        // A case that missed its deadline still has a thread.
        System.exit(0);
    }

    private Object withoutBody() throws Exception {
        var deleted = send(to("/empty").DELETE(), BodyHandlers.ofString());
        var head = send(to("/download?parts=2&length").method("HEAD", BodyPublishers.noBody()), BodyHandlers.ofString());
        var unchanged = send(to("/compressed").header("If-None-Match", "\"1\""), BodyHandlers.ofString());
        return List.of(deleted.statusCode(), head.headers().allValues("content-length"), unchanged.statusCode());
    }

    private Object download() throws Exception {
        var body = send(to("/download?parts=50"), BodyHandlers.ofByteArray()).body();
        return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(body));
    }

    private Object manyCookies() throws Exception {
        text(to("/cookies?prefix=a"));
        text(to("/cookies?prefix=b"));
        // The order of the cookies depends on the clock.
        return Arrays.stream(text(to("/echo")).split("; |\"")).sorted().toList();
    }

    private Object manyRequests() throws Exception {
        // Without an open connection, each request would open its own.
        text(to("/echo"));
        var responses = IntStream.range(0, 60)
                .mapToObj(number -> to("/echo").POST(BodyPublishers.ofString("request " + number)).build())
                .map(request -> http.sendAsync(request, BodyHandlers.ofString()))
                .toList();
        return responses.stream().map(response -> response.join().body()).toList();
    }

    private Object events() throws Exception {
        var id = UUID.randomUUID();
        try (var body = send(to("/events?id=" + id), BodyHandlers.ofLines()).body()) {
            var lines = body.iterator();
            var seen = new ArrayList<String>();
            for (var event : List.of("one", "two")) {
                text(to("/publish?id=" + id).POST(BodyPublishers.ofString(event)));
                seen.add(lines.next() + lines.next());
            }
            return seen;
        }
    }

    private Object webSocket() throws Exception {
        var seen = new StringBuffer();
        var closed = new CompletableFuture<String>();
        // A WebSocket refuses a message while the previous one is pending, and the echo can arrive before that.
        var sent = new CompletableFuture<WebSocket>();
        var listener = new WebSocket.Listener() {
            @Override
            public CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean last) {
                seen.append(part);
                if (last) {
                    sent.thenAccept(idle -> idle.sendText("close", true));
                }
                socket.request(1);
                return null;
            }

            @Override
            public CompletionStage<?> onClose(WebSocket socket, int code, String reason) {
                closed.complete(code + " " + reason);
                return null;
            }

            @Override
            public void onError(WebSocket socket, Throwable error) {
                closed.completeExceptionally(error);
            }
        };
        var target = URI.create(URL.resolve("/socket").toString().replaceFirst("http", "ws"));
        var socket = http.newWebSocketBuilder().subprotocols("echo").buildAsync(target, listener).get();
        sent.complete(socket.sendText("in two ", false).get().sendText("fragments", true).get());
        return List.of(closed.get(), socket.getSubprotocol(), seen.toString());
    }

    private static HttpRequest.Builder to(String target) {
        return HttpRequest.newBuilder(URL.resolve(target));
    }

    private static HttpRequest.Builder upload(String target) {
        return to(target).PUT(BodyPublishers.ofByteArray(LARGE));
    }

    private String text(HttpRequest.Builder request) throws Exception {
        return send(request, BodyHandlers.ofString()).body();
    }

    private <T> HttpResponse<T> send(HttpRequest.Builder request, HttpResponse.BodyHandler<T> body) throws Exception {
        var response = http.send(request.build(), body);
        if (response.statusCode() >= 400 || response.version() != VERSION) {
            throw new IllegalStateException("status " + response.statusCode() + " with " + response.version());
        }
        return response;
    }

    /** Runs a case, and prints its result or its error. */
    private static void report(String name, Case test) {
        var task = new FutureTask<>(() -> test.run(new JavaClient()));
        new Thread(task).start();
        String outcome;
        try {
            outcome = "\"result\":" + quote(task.get(Long.parseLong(System.getenv("SUITE_DEADLINE_S")), TimeUnit.SECONDS));
        } catch (Exception error) {
            outcome = "\"error\":" + quote(error);
        }
        System.out.println("{\"case\":" + quote(name) + "," + outcome + "}");
    }

    /** The text of a value as a JSON string. */
    private static String quote(Object value) {
        var units = value.toString().chars().mapToObj(unit -> "\\u" + HexFormat.of().toHexDigits((char) unit));
        return units.collect(Collectors.joining("", "\"", "\""));
    }
}

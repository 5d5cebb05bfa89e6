import java.io.*;
import java.util.*;
import javax.security.auth.callback.Callback;
import javax.security.auth.login.AppConfigurationEntry;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.security.auth.AuthenticateCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.*;
import org.apache.kafka.common.serialization.ByteArraySerializer;

// Produces a record for each line of stdin, and prints "ok" or the error. See loginAttempt in logins_test.go for the lines.
public class Logins {
    public static void main(String[] args) throws Exception {
        var out = System.out;
        System.setOut(System.err); // the client logs there
        for (String line : new BufferedReader(new InputStreamReader(System.in)).lines().toList()) {
            try (var producer = new KafkaProducer<>(settings(line.split(" ")), new ByteArraySerializer(), new ByteArraySerializer())) {
                producer.send(new ProducerRecord<>("shop", new byte[1])).get();
                out.println("ok");
            } catch (Exception e) {
                out.println(e.toString().replace('\n', ' '));
            }
        }
    }

    static Map<String, Object> settings(String[] attempt) {
        String protocol = attempt[1], mechanism = attempt[2], secret = attempt[3];
        var settings = new HashMap<String, Object>(Map.of(
            "bootstrap.servers", attempt[0], "security.protocol", protocol, "max.block.ms", 30_000,
            "ssl.truststore.type", "PEM", "ssl.truststore.location", attempt[4]));
        if (protocol.equals("SSL")) {
            settings.putAll(Map.of("ssl.keystore.type", "PEM", "ssl.keystore.location", secret));
            return settings;
        }

        String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        if (mechanism.equals("OAUTHBEARER")) {
            module = "oauthbearer.OAuthBearerLoginModule";
            settings.put("sasl.login.callback.handler.class", GivenToken.class);
        }
        settings.put("sasl.mechanism", mechanism);
        settings.put("sasl.jaas.config",
            "org.apache.kafka.common.security." + module + " required username=\"shop\" password=\"" + secret + "\";");
        return settings;
    }

    // GivenToken sends the password as a token, whether it is valid or not.
    public static class GivenToken implements AuthenticateCallbackHandler, OAuthBearerToken {
        String token;

        public void configure(Map<String, ?> configs, String mechanism, List<AppConfigurationEntry> entries) {
            token = (String) entries.get(0).getOptions().get("password");
        }

        public void handle(Callback[] callbacks) {
            if (callbacks[0] instanceof OAuthBearerTokenCallback callback) callback.token(this);
        }

        public void close() {}
        public String value() { return token; }
        public Set<String> scope() { return Set.of(); }
        public long lifetimeMs() { return System.currentTimeMillis() + 3_600_000; }
        public String principalName() { return "shop"; }
        public Long startTimeMs() { return null; }
    }
}

import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

// Matches reads names, a byte 1, and patterns. Both lists are separated by bytes 0. It prints a line for each pattern:
// "invalid", or for each name whether it matches (1) or not (0).
public class Matches {
    public static void main(String[] args) throws Exception {
        String[] lists = new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\1");
        String[] names = lists[0].split("\0", -1);

        for (String text : lists[1].split("\0", -1)) {
            try {
                Pattern pattern = Pattern.compile(text, Pattern.CASE_INSENSITIVE);
                StringBuilder line = new StringBuilder();
                for (String name : names) {
                    line.append(pattern.matcher(name).matches() ? '1' : '0');
                }
                System.out.println(line);
            } catch (RuntimeException e) {
                System.out.println("invalid");
            }
        }
    }
}

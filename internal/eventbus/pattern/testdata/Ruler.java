import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import software.amazon.event.ruler.Machine;

// Runs AWS's event-ruler for the tests of this package.
//
//   Ruler verdicts CASES       prints match, no or error for each line, which has a pattern, a tab and an event
//   Ruler speed RULES EVENTS   prints the events a second in the best of five seconds, and the matches an event
public class Ruler {
  public static void main(String[] args) throws Exception {
    List<String> lines = Files.readAllLines(Path.of(args[1]));
    if (args[0].equals("speed")) {
      measure(lines, Files.readAllLines(Path.of(args[2])));
      return;
    }

    StringBuilder out = new StringBuilder();
    for (String line : lines) {
      String[] parts = line.split("\t");
      out.append(verdict(parts[0], parts[1])).append('\n');
    }
    System.out.print(out);
  }

  static String verdict(String pattern, String event) throws Exception {
    Machine machine = Machine.builder().build();
    try {
      machine.addRule("rule", pattern);
    } catch (Exception e) {
      return "error";
    }
    return machine.rulesForJSONEvent(event).isEmpty() ? "no" : "match";
  }

  static void measure(List<String> rules, List<String> events) throws Exception {
    Machine machine = Machine.builder().build();
    for (int i = 0; i < rules.size(); i++) {
      machine.addRule("rule" + i, rules.get(i));
    }

    double best = 0;
    long total = 0, matches = 0;
    for (int round = 0; round < 5; round++) {
      long start = System.nanoTime(), count = 0;
      while (System.nanoTime() - start < 1e9) {
        for (String event : events) {
          matches += machine.rulesForJSONEvent(event).size();
        }
        count += events.size();
      }
      best = Math.max(best, count * 1e9 / (System.nanoTime() - start));
      total += count;
    }
    System.out.println((long) best + " " + matches / total);
  }
}

import java.io.*;
import java.nio.file.*;
import java.util.*;

/** Writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to call it. */
public final class RaftLog {
  private final String process;
  private final Path path;
  private final Map<String, Integer> clock = new TreeMap<>();
  private List<List<String>> voters = List.of();

  public RaftLog(Object process) throws IOException {
    this.process = String.valueOf(process);
    path = Path.of("raft-" + process + ".jsonl");
    // After a crash the file goes on, and so does the count of its events.
    clock.put(this.process, Files.exists(path) ? Files.readAllLines(path).size() : 0);
  }

  /** Takes all voting servers, including this one, or two such collections in a joint configuration. */
  public synchronized void setVoters(Collection<?>... sets) {
    voters = Arrays.stream(sets).map(set -> set.stream().map(RaftLog::quoted).toList()).toList();
  }

  /** Takes the clock that arrived, or null, and returns the clock to send. */
  public synchronized Map<String, Integer> event(String text, Map<String, Integer> heard, long term, Object role,
      Object votedFor, long commit, List<? extends Number> log, long first) {
    if (heard != null) heard.forEach((name, count) -> clock.merge(name, count, Math::max));
    clock.merge(process, 1, Integer::sum);
    var counts = new StringJoiner(",", "{", "}");
    clock.forEach((name, count) -> counts.add(quoted(name) + ":" + count));
    String line = """
        {"process":%s,"event":%s,"clock":%s,"time":%s,"term":%s,"role":%s,"votedFor":%s,\
        "commit":%s,"log":%s,"first":%s,"voters":%s}
        """.formatted(quoted(process), quoted(text), counts, System.currentTimeMillis(), term, quoted(role),
            quoted(votedFor), commit, log, first, voters);
    try (var file = new FileOutputStream(path.toFile(), true)) {
      file.write(line.getBytes("UTF-8"));
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
    return new TreeMap<>(clock);
  }

  private static String quoted(Object value) {
    return '"' + String.valueOf(value).replaceAll("[\\\\\"]", "\\\\$0").replaceAll("\\p{Cntrl}", " ") + '"';
  }
}

// Each class is imported by name, because a class of your package would take precedence over a wildcard import.
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.UUID;

/** Writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to call it. */
public final class RaftLog {
  private final String process;
  private final Path path;
  private final Map<String, Integer> clock = new TreeMap<>();
  private final List<List<String>> voters = new ArrayList<>();

  public RaftLog(Object process) throws IOException {
    this.process = String.valueOf(process);
    path = Paths.get("raft-" + process + ".jsonl");
    // After a restart, append to the file and resume its event count.
    clock.put(this.process, Files.exists(path) ? Files.readAllLines(path).size() : 0);
  }

  /** Takes all voting servers, including this one, or two such collections in a joint configuration. */
  public synchronized void setVoters(Collection<?>... sets) {
    voters.clear();
    for (Collection<?> set : sets) {
      List<String> names = new ArrayList<>();
      for (Object name : set) names.add(quoted(name));
      voters.add(names);
    }
  }

  /** Takes the clock that arrived, or null, and returns the clock to send. */
  public Map<String, Integer> event(String text, Map<String, Integer> heard, long term, Object role,
      Object votedFor, long commit, List<? extends Number> log, long first) {
    return event(text, heard, term, role, votedFor, commit, log, first, null);
  }

  /** Also takes the command of each entry in {@code log}. The command of a dummy entry must be null. */
  public synchronized Map<String, Integer> event(String text, Map<String, Integer> heard, long term, Object role,
      Object votedFor, long commit, List<? extends Number> log, long first, List<?> commands) {
    if (heard != null) heard.forEach((name, count) -> clock.merge(name, count, Math::max));
    clock.merge(process, 1, Integer::sum);
    StringJoiner counts = new StringJoiner(",", "{", "}");
    clock.forEach((name, count) -> counts.add(quoted(name) + ":" + count));
    String line = "{\"process\":" + quoted(process) + ",\"event\":" + quoted(text) + ",\"clock\":" + counts
        + ",\"time\":" + System.currentTimeMillis() + ",\"term\":" + term + ",\"role\":" + quoted(role)
        + ",\"votedFor\":" + quoted(votedFor) + ",\"commit\":" + commit
        + ",\"log\":" + (commands == null ? log : entries(log, commands))
        + ",\"first\":" + first + ",\"voters\":" + voters + "}\n";
    try (FileOutputStream file = new FileOutputStream(path.toFile(), true)) {
      file.write(line.getBytes("UTF-8"));
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
    return new TreeMap<>(clock);
  }

  private static List<String> entries(List<? extends Number> log, List<?> commands) {
    List<String> entries = new ArrayList<>();
    Iterator<?> remaining = commands.iterator();
    for (Number term : log) entries.add(entry(term, remaining.hasNext() ? remaining.next() : null));
    return entries;
  }

  /** Returns only the term if the command is null or has no JSON form. */
  private static String entry(Number term, Object command) {
    try {
      String json = json(command, 0);
      return json.equals("null") ? String.valueOf(term) : "{\"term\":" + term + ",\"command\":" + json + "}";
    } catch (IllegalAccessException | RuntimeException error) {
      return String.valueOf(term);
    }
  }

  /** Returns JSON that depends neither on addresses nor on the order of a map or set, as toString() would. */
  private static String json(Object value, int depth) throws IllegalAccessException {
    if (depth > 50) throw new IllegalArgumentException("the command contains itself");
    if (value == null || value instanceof Boolean) return String.valueOf(value);
    if (value instanceof Number && value.toString().matches("-?(0|[1-9]\\d*)(\\.\\d+)?(E[-+]?\\d+)?")) {
      return value.toString();
    }
    if (value instanceof Enum) return escaped(((Enum<?>) value).name());
    if (value instanceof CharSequence || value instanceof Character || value instanceof UUID
        || value instanceof Temporal) {
      return escaped(value.toString());
    }
    if (value instanceof Optional) return json(((Optional<?>) value).orElse(null), depth + 1);
    List<String> parts = new ArrayList<>();
    if (value.getClass().isArray()) {
      for (int i = 0; i < Array.getLength(value); i++) parts.add(json(Array.get(value, i), depth + 1));
      return parts.toString();
    }
    if (value instanceof Collection) {
      for (Object item : (Collection<?>) value) parts.add(json(item, depth + 1));
      if (value instanceof Set) Collections.sort(parts);
      return parts.toString();
    }
    Map<?, ?> fields = value instanceof Map ? (Map<?, ?>) value : fieldsOf(value);
    for (Map.Entry<?, ?> field : fields.entrySet()) {
      String key = json(field.getKey(), depth + 1);
      parts.add((key.startsWith("\"") ? key : escaped(key)) + ":" + json(field.getValue(), depth + 1));
    }
    Collections.sort(parts);
    return "{" + String.join(",", parts) + "}";
  }

  private static Map<String, Object> fieldsOf(Object value) throws IllegalAccessException {
    Map<String, Object> fields = new TreeMap<>();
    for (Class<?> type = value.getClass(); type != Object.class; type = type.getSuperclass()) {
      if (type.getName().equals("java.lang.Record")) break;
      // The private fields of these libraries include caches, which differ between equal values.
      if (type.getName().matches("(javax?|jdk|sun|com\\.google)\\..*")) {
        throw new IllegalArgumentException("the command contains a " + type.getName());
      }
      for (Field field : type.getDeclaredFields()) {
        if (field.isSynthetic() || (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) != 0) continue;
        field.setAccessible(true);
        fields.putIfAbsent(field.getName(), field.get(value));
      }
    }
    if (fields.isEmpty()) throw new IllegalArgumentException("the command has no fields");
    return fields;
  }

  /** Unlike {@code quoted}, which is for names and labels, this keeps control characters. */
  private static String escaped(String text) {
    StringBuilder json = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c == '"' || c == '\\') json.append('\\').append(c);
      else if (c < ' ' || c > '~') json.append(String.format("\\u%04x", (int) c));
      else json.append(c);
    }
    return json.append('"').toString();
  }

  private static String quoted(Object value) {
    return '"' + String.valueOf(value).replaceAll("[\\\\\"]", "\\\\$0").replaceAll("\\p{Cntrl}", " ") + '"';
  }
}

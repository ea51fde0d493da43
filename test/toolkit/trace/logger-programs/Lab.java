// One server of the run that loggers.real.test.ts describes, beside a RaftLog of its own.
import java.util.*;

public class Lab {
  static class RaftLog {}

  enum Kind { PUT }

  static class Op {
    Kind kind = Kind.PUT;
    byte[] data = {1, 2};
    Set<String> keys = new LinkedHashSet<>();
    transient long local = System.nanoTime();
  }

  static Map<String, Integer> clock(int a, int b) {
    Map<String, Integer> clock = new HashMap<>();
    clock.put("a", a);
    if (b > 0) clock.put("b", b);
    return clock;
  }

  public static void main(String[] args) throws Exception {
    String name = args[0];
    Map<String, Integer> map = new LinkedHashMap<>();
    Op op = new Op();
    for (String key : (name.equals("a") ? "x y z" : "z y x").split(" ")) {
      map.put(key, key.charAt(0) - 'w');
      op.keys.add(key);
    }
    List<Object> loop = new ArrayList<>();
    loop.add(loop);
    List<Object> commands = Arrays.asList(null, "\"\u00e9\\\n\ud83d\ude00" + args[1], map, op, loop, new Object());
    List<Integer> terms = Arrays.asList(0, 1, 1, 1, 1, 1);
    List<Integer> empty = new ArrayList<>();
    flotilla.RaftLog trace = new flotilla.RaftLog(name);
    trace.setVoters(Arrays.asList("a", "b"));
    if (name.equals("a")) {
      trace.event("asks", null, 1, "candidate", "a", 0, empty, 1);
      trace.event("leads", clock(1, 1), 1, "leader", "a", 0, terms, 0, commands);
      trace.event("commits", clock(2, 2), 1, "leader", "a", 5, terms, 0, commands);
      return;
    }
    trace.event("votes", clock(1, 0), 1, "follower", "a", 0, empty, 1);
    trace.event("appends", clock(2, 1), 1, "follower", "a", 0, terms, 0, commands);
    trace = new flotilla.RaftLog(name);
    trace.setVoters(Arrays.asList("a", "b"));
    trace.event("starts", null, 1, "follower", "a", 0, terms, 0);
  }
}

// Runs TLC many times in one JVM. Each input line holds -D options, tlc2.TLC or pcal.trans, and their arguments,
// separated by tabs. The answer is the output, followed by a line with "@@EXIT" and the exit code.
// The arguments of the server name further classes whose static fields hold interned strings.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Properties;
import tlc2.TLC;
import tlc2.TLCGlobals;
import tlc2.output.EC;
import util.FileUtil;
import util.SimpleFilenameToStream;
import util.UniqueString;

public class TlcServer {
    /** Classes whose static fields hold interned strings. A new JVM loads them before it reads a module's names. */
    private static final String[] PRELOADED = {
        "tla2sany.parser.Operators", "tla2sany.parser.SyntaxTreeNode", "tla2sany.semantic.ASTConstants",
        "tla2sany.semantic.Context", "tla2sany.semantic.Generator", "tlc2.tool.ToolGlobals", "tlc2.tool.BuiltInOPs",
    };

    public static void main(String[] arguments) throws Exception {
        // A search that never ends must not outlive the program that asked for it.
        ProcessHandle.current().parent().ifPresent(one -> one.onExit().thenRun(() -> Runtime.getRuntime().halt(1)));
        for (String name : PRELOADED) {
            Class.forName(name);
        }
        for (String name : arguments) {
            Class.forName(name);
        }
        Properties properties = System.getProperties();
        UniqueString.uniqueStringOf("level"); // TLCGet compares it by identity with a static field
        Object strings = UniqueString.internTbl;
        UniqueString[] table = ((UniqueString[]) field("util.InternTable", "table").get(strings)).clone();
        String[] counters = {"count", "length", "thresh", "tokenCnt"};
        int[] counts = new int[counters.length];
        for (int i = 0; i < counters.length; i++) {
            counts[i] = field("util.InternTable", counters[i]).getInt(strings);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            // TLC orders strings by when it interned them, so each run starts from the same table.
            field("util.InternTable", "table").set(strings, table.clone());
            for (int i = 0; i < counters.length; i++) {
                field("util.InternTable", counters[i]).setInt(strings, counts[i]);
            }
            for (UniqueString string : table) {
                if (string != null) {
                    string.setLoc(-1);
                }
            }
            UniqueString.setVariableCount(0);
            field("tlc2.tool.liveness.LiveWorker", "errFoundByThread").setInt(null, -1);
            TLCGlobals.mainChecker = null;
            TLCGlobals.simulator = null;
            tlc2.util.IdThread.resetCurrentState();
            System.setProperties((Properties) properties.clone());
            int code = run(line.split("\t"));
            System.out.println("\n@@EXIT " + code);
            System.out.flush();
        }
        System.exit(0);
    }

    private static int run(String[] words) throws ReflectiveOperationException {
        int at = 0;
        for (; words[at].startsWith("-D"); at++) {
            String[] property = words[at].substring(2).split("=", 2);
            System.setProperty(property[0], property[1]);
        }
        String[] options = Arrays.copyOfRange(words, at + 1, words.length);
        if (words[at].equals("pcal.trans")) {
            util.ToolIO.setMode(util.ToolIO.TOOL); // otherwise the translator ends the JVM
            Method translate = Class.forName("pcal.trans").getMethod("runMe", String[].class);
            translate.setAccessible(true);
            int status = (Integer) translate.invoke(null, (Object) options);
            util.ToolIO.setMode(util.ToolIO.SYSTEM);
            return status;
        }
        TLC tlc = new TLC();
        if (!tlc.handleParameters(options)) {
            return 1;
        }
        String folder = FileUtil.parseDirname(tlc.getMainFile());
        tlc.setResolver(folder.isEmpty() ? new SimpleFilenameToStream() : new SimpleFilenameToStream(folder));
        return EC.ExitStatus.errorConstantToExitStatus(tlc.process());
    }

    private static Field field(String owner, String name) throws ReflectiveOperationException {
        Field found = Class.forName(owner).getDeclaredField(name);
        found.setAccessible(true);
        return found;
    }
}

// Runs TLC many times in one JVM. Each input line names a folder that holds Main.tla and Main.cfg.
// The answer is TLC's output, followed by a line with "@@EXIT" and the exit code.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.reflect.Field;
import tlc2.TLC;
import tlc2.TLCGlobals;
import tlc2.output.EC;
import util.SimpleFilenameToStream;
import util.UniqueString;

public class TlcServer {
    /** Classes whose static fields hold interned strings. A new JVM loads them before it reads a module's names. */
    private static final String[] PRELOADED = {
        "tla2sany.parser.Operators", "tla2sany.parser.SyntaxTreeNode", "tla2sany.semantic.ASTConstants",
        "tla2sany.semantic.Context", "tla2sany.semantic.Generator", "tlc2.tool.ToolGlobals", "tlc2.tool.BuiltInOPs",
    };

    public static void main(String[] arguments) throws Exception {
        for (String name : PRELOADED) {
            Class.forName(name);
        }
        UniqueString.uniqueStringOf("level"); // TLCGet compares it by identity with a static field
        Object strings = UniqueString.internTbl;
        UniqueString[] table = ((UniqueString[]) field("util.InternTable", "table").get(strings)).clone();
        String[] counters = {"count", "length", "thresh", "tokenCnt"};
        int[] counts = new int[counters.length];
        for (int i = 0; i < counters.length; i++) {
            counts[i] = field("util.InternTable", counters[i]).getInt(strings);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String folder = input.readLine(); folder != null; folder = input.readLine()) {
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
            int code = check(folder);
            System.out.println("\n@@EXIT " + code);
            System.out.flush();
        }
        System.exit(0);
    }

    private static int check(String folder) {
        TLC tlc = new TLC();
        String[] options = {"-tool", "-workers", "1", "-fp", "0", "-noGenerateSpecTE", "-metadir", folder + "/states",
                            folder + "/Main"};
        if (!tlc.handleParameters(options)) {
            return 1;
        }
        tlc.setResolver(new SimpleFilenameToStream(folder));
        return EC.ExitStatus.errorConstantToExitStatus(tlc.process());
    }

    private static Field field(String owner, String name) throws ReflectiveOperationException {
        Field found = Class.forName(owner).getDeclaredField(name);
        found.setAccessible(true);
        return found;
    }
}

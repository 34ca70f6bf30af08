import java.util.ArrayList;

/** Arguments, in KiB a second: garbage, sessions that last five minutes, and a leak. */
public class Service {
    static volatile byte[] garbage;

    public static void main(String[] args) throws InterruptedException {
        var sessions = new byte[300][][];
        var leaked = new ArrayList<byte[][]>();
        for (int second = 0; ; second++) {
            for (int i = Integer.parseInt(args[0]); i > 0; i--) {
                garbage = new byte[1024];
            }
            sessions[second % sessions.length] = new byte[Integer.parseInt(args[1])][1024];
            if (!args[2].equals("0")) {
                leaked.add(new byte[Integer.parseInt(args[2])][1024]);
            }
            Thread.sleep(1000);
        }
    }
}

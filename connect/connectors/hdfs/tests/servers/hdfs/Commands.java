
/** Answers the commands of tests. It is appended to the source of each server, whose imports it uses. */
class Commands {
    interface Handler {
        String handle(String[] words) throws Exception;
    }

    /** Tests share a server, so it ends with their process. */
    static void serve(String port, File dir, Handler handler) throws Exception {
        var server = new ServerSocket(Integer.parseInt(port), 50, InetAddress.getLoopbackAddress());
        server.setSoTimeout(200);
        for (ProcessHandle tests = ProcessHandle.current().parent().get(); tests.isAlive(); ) {
            try (Socket socket = server.accept()) {
                String line = new BufferedReader(new InputStreamReader(socket.getInputStream())).readLine();
                if (line != null) socket.getOutputStream().write(execute(handler, line).getBytes("UTF-8"));
            } catch (SocketTimeoutException nobody) {
                continue;
            }
        }
        FileUtil.fullyDelete(dir);
        Runtime.getRuntime().halt(0);
    }

    static String execute(Handler handler, String line) {
        try {
            return handler.handle(line.split(" "));
        } catch (Exception error) {
            return "error: " + error;
        }
    }
}

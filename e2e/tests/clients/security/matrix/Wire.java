import java.io.*;
import java.net.Socket;
import java.nio.ByteBuffer;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;

/** A connection of one user, on which requests go out as they are given. */
final class Wire implements AutoCloseable {
    static final String PASSWORD = "matrix-password";
    private final Socket socket;

    Wire(String address, String user) throws IOException {
        socket = new Socket(address.split(":")[0], Integer.parseInt(address.split(":")[1]));
        socket.setSoTimeout(60_000);
        socket.setTcpNoDelay(true);
        call(new SaslHandshakeRequestData().setMechanism("PLAIN"), (short) 1);
        byte[] login = ("\0" + user + "\0" + PASSWORD).getBytes();
        var answer = (SaslAuthenticateResponseData) call(new SaslAuthenticateRequestData().setAuthBytes(login), (short) 2);
        if (answer.errorCode() != 0) throw new IOException(user + ": " + answer.errorMessage());
    }

    ApiMessage call(ApiMessage request, short version) throws IOException {
        ApiKeys key = ApiKeys.forId(request.apiKey());
        RequestHeader header = new RequestHeader(key, version, "matrix", 1);
        ByteBuffer body = RequestUtils.serialize(header.data(), header.headerVersion(), request, version);
        socket.getOutputStream().write(ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        ByteBuffer answer = ByteBuffer.wrap(in.readNBytes(in.readInt()));
        ResponseHeader.parse(answer, key.responseHeaderVersion(version));
        ApiMessage response = key.messageType.newResponse();
        response.read(new ByteBufferAccessor(answer), version);
        return response;
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}

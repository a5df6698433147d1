using System.Net;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Quorate.Client.Calls;

namespace Quorate.Fixtures;

/// <summary>A client's connection to the port of a kind. It connects when it first sends, and after a close.</summary>
internal sealed class KindConnection(int port) : IDisposable
{
    private readonly ISimulatedPort? _simulated;
    private NetworkStream? _stream;
    private Stream? _input;
    private RpcClient? _rpc;

    /// <summary>Makes a connection to a simulated member. It can send, read and call unary RPCs.</summary>
    public KindConnection(ISimulatedPort simulated)
        : this(port: 0) => _simulated = simulated;

    /// <summary>How many sockets it has opened.</summary>
    public int Connects { get; private set; }

    /// <summary>False if the next send opens a socket.</summary>
    public bool IsOpen => _input is not null;

    /// <summary>If set, the last byte of each send waits for this task.</summary>
    public Task? LastByte { get; set; }

    /// <summary>True if the server has sent bytes that the client has not read.</summary>
    public bool HasInput => _stream!.DataAvailable;

    /// <summary>A gRPC client of the same port that sends each request once.</summary>
    public RpcClient Rpc =>
        _rpc ??= new([new Uri($"http://127.0.0.1:{port}")], Eventually.Deadline, RetryRules.Never, user: User);

    /// <summary>The user of <see cref="Rpc"/>. It must be set before the first call.</summary>
    public UserLogin? User { get; set; }

    /// <summary>Makes a client of the same keyspace on its member's client port; null without a server.</summary>
    public Func<UserLogin?, RpcClient>? Admin { get; init; }

    /// <summary>A connection to the second port of the keyspace on the same member; null without one.</summary>
    public KindConnection? Side { get; init; }

    /// <summary>True once a send has written all but its <see cref="LastByte"/>.</summary>
    public bool HasReachedLastByte { get; private set; }

    /// <summary>Calls a unary RPC once.</summary>
    public Task<TResponse> RpcAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        _simulated?.CallAsync(rpc, request) ?? Rpc.CallAsync(rpc, request, Eventually.Deadline);

    public async Task SendAsync(byte[] bytes)
    {
        if (_simulated is not null)
        {
            _input ??= _simulated.Open();
            _simulated.Send(bytes);
            return;
        }

        if (_stream is null)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            await socket.ConnectAsync(IPAddress.Loopback, port);
            _stream = new NetworkStream(socket, ownsSocket: true);
            _input = new BufferedStream(_stream);
            Connects++;
        }

        int first = LastByte is null ? bytes.Length : bytes.Length - 1;
        await _stream.WriteAsync(bytes.AsMemory(0, first)).AsTask().WaitAsync(Eventually.Deadline);
        if (LastByte is null) { return; }
        HasReachedLastByte = true;
        await LastByte;
        await _stream.WriteAsync(bytes.AsMemory(first)).AsTask().WaitAsync(Eventually.Deadline);
    }

    /// <exception cref="IOException">The server has closed the connection.</exception>
    public async Task<byte[]> ReadAsync(int count)
    {
        byte[] bytes = new byte[count];
        await _input!.ReadExactlyAsync(bytes).AsTask().WaitAsync(Eventually.Deadline, Eventually.Clock);
        return bytes;
    }

    /// <summary>Discards the bytes that have arrived. There must be some.</summary>
    public void SkipInput() => _stream!.Socket.Receive(new byte[_stream.Socket.Available]);

    /// <summary>Reads a line, and returns it without its CR LF.</summary>
    public async Task<string> ReadLineAsync()
    {
        var line = new StringBuilder();
        while (await ReadAsync(1) is [not (byte)'\n' and var next]) { line.Append((char)next); }
        return line.ToString(0, line.Length - 1);
    }

    /// <summary>Closes the client's half of the connection. A simulated connection closes both.</summary>
    public void EndSending()
    {
        _simulated?.Close();
        _stream?.Socket.Shutdown(SocketShutdown.Send);
    }

    /// <summary>Sends the connection's last bytes, and waits until the server closes it.</summary>
    public async Task SendLastAsync(byte[] bytes)
    {
        try
        {
            await SendAsync(bytes);
            _stream!.Socket.Shutdown(SocketShutdown.Send);
            await _stream.CopyToAsync(Stream.Null).WaitAsync(Eventually.Deadline);
        }
        catch (Exception e) when (e is IOException or SocketException { SocketErrorCode: SocketError.NotConnected })
        {
            // The server has closed the connection before it read all bytes.
        }

        Close();
    }

    /// <summary>Runs requests, and returns a substitute if the server closes the connection meanwhile.</summary>
    public async Task<T> TryAsync<T>(Func<KindConnection, Task<T>> requests, T ifClosed)
    {
        try
        {
            return await requests(this);
        }
        catch (IOException)
        {
            Close();
            return ifClosed;
        }
    }

    public void Dispose()
    {
        Close();
        _rpc?.Dispose();
        Side?.Dispose();
    }

    /// <summary>Closes the socket. The next request opens another.</summary>
    public void Close()
    {
        _simulated?.Close();
        _input?.Dispose();
        _stream?.Dispose();
        (_input, _stream) = (null, null);
    }
}

using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Quorate.Cli;
using Quorate.Client.Calls;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Wire;
using Quorate.Settings;

namespace Quorate.Kafka.Verbs;

/// <summary>A connection to a Kafka port, logged in. One request at a time.</summary>
internal sealed class StreamLink : IDisposable
{
    private const short ApiVersions = 18;
    private const int MostBytes = 256 * 1024 * 1024; // Of an answer; a fetch asks for far less.

    /// <summary>What to do about a server that does not answer as those of Kafka do.</summary>
    public const string RightPort = "give the URL of --kafka-listen, and kafkas:// if it has TLS";

    private readonly TcpClient _connection = new() { NoDelay = true };
    private readonly WireWriter _request = new();
    private Stream _stream = Stream.Null;
    private int _correlation;
    private Dictionary<short, (short Least, short Most)> _served = [];

    private StreamLink()
    {
    }

    /// <summary>Connects.</summary>
    /// <exception cref="IOException">It cannot be reached.</exception>
    /// <exception cref="CliException">It refuses us, or is no such server.</exception>
    public static async Task<StreamLink> ConnectAsync(ServerUrl server, SslClientAuthenticationOptions tls, UserLogin? user, CancellationToken stop)
    {
        var link = new StreamLink();
        try
        {
            await link._connection.ConnectAsync(server.Host, server.Port, stop);
            link._stream = link._connection.GetStream();
            if (server.IsTls)
            {
                var secure = new SslStream(link._stream);
                link._stream = secure;
                tls.TargetHost = server.Host;
                await secure.AuthenticateAsClientAsync(tls, stop);
            }

            await link.LearnVersionsAsync(server, stop);
            if (user is not null) { await StreamLogin.RunAsync(link, server, user, stop); }
            return link;
        }
        catch (Exception e) when (e is SocketException or AuthenticationException)
        {
            link.Dispose();
            throw new IOException($"{server}: {e.Message}", e);
        }
        catch
        {
            link.Dispose();
            throw;
        }
    }

    /// <summary>True if the server serves that.</summary>
    public bool Serves(short key, short version) => _served.TryGetValue(key, out (short Least, short Most) range) && version >= range.Least && version <= range.Most;

    /// <summary>Sends a request and reads its answer.</summary>
    /// <param name="key">Of the kind of request.</param>
    /// <param name="version">Of its layout, a classic one.</param>
    /// <param name="write">Writes what follows the header.</param>
    /// <param name="stop">Gives up; the connection is of no use any more then.</param>
    /// <returns>Behind its header.</returns>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<WireReader> CallAsync(short key, short version, Action<WireWriter> write, CancellationToken stop)
    {
        _request.Begin();
        _request.Int16(key);
        _request.Int16(version);
        _request.Int32(++_correlation);
        _request.String(Listings.CommandLineClientId);
        write(_request);
        _request.End();
        await _stream.WriteAsync(_request.Bytes.WrittenMemory, stop);
        byte[] length = new byte[4];
        await _stream.ReadExactlyAsync(length, stop);
        int bytes = BinaryPrimitives.ReadInt32BigEndian(length);
        if (bytes is < 4 or > MostBytes) { throw new MalformedRequestException($"an answer of {bytes} bytes"); }
        byte[] answer = new byte[bytes];
        await _stream.ReadExactlyAsync(answer, stop);
        var reader = new WireReader(answer);
        return reader.Int32() == _correlation ? reader : throw new MalformedRequestException("the answer to another request");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stream.Dispose();
        _connection.Dispose();
    }

    private async Task LearnVersionsAsync(ServerUrl server, CancellationToken stop)
    {
        try
        {
            WireReader answer = await CallAsync(ApiVersions, 0, static _ => { }, stop);
            answer.Int16();
            _served = answer.List(static from => (Key: from.Int16(), Range: (from.Int16(), from.Int16()))).ToDictionary(static api => api.Key, static api => api.Range);
        }
        catch (MalformedRequestException e)
        {
            throw new CliException(ExitCode.CannotConnect, $"{server} does not answer in Kafka's protocol: {RightPort}.", e);
        }
        catch (IOException e)
        {
            throw new IOException($"{server} hangs up at once: {RightPort}", e); // Or it has just died, and is there again soon.
        }
    }
}

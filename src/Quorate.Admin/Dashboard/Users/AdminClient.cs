using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using Google.Protobuf;
using Microsoft.AspNetCore.Connections;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;
using Quorate.Rpc.Http2;

namespace Quorate.Admin.Dashboard.Users;

/// <summary>
/// A gRPC client of this member's client port, in memory. Its calls are authorized, forwarded and audited like those
/// of the command line.
/// </summary>
internal sealed class AdminClient : IDisposable
{
    private const int MaxResponseBytes = 16 * 1024 * 1024;

    private readonly HttpClient _http;
    private readonly CancellationToken _stop;

    /// <summary>Creates a client for one request of a page.</summary>
    public AdminClient(RpcServer door, string keyspace, DashboardRequest request)
        : this(door, keyspace, request.Session.From, user: null, request.Stop)
    {
    }

    /// <summary>Creates a client that may act as a user without a password, as if it had a certificate.</summary>
    public AdminClient(RpcServer door, string keyspace, string from, string? user, CancellationToken stop)
    {
        var port = new DoorPort(HttpDoorClient.Scheme, new IPEndPoint(IPAddress.None, 0));
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (_, _) => new(new DoorStream(Serve, from)),
        };
        _http = new HttpClient(handler)
        {
            BaseAddress = new Uri("http://localhost"),
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { { KeyspaceChoice.Header, keyspace }, { "te", "trailers" } },
            MaxResponseContentBufferSize = MaxResponseBytes,
            Timeout = Timeout.InfiniteTimeSpan,
        };
        _stop = stop;

        Task Serve(ConnectionContext connection)
        {
            if (user is not null) { connection.Features.Set(new CertificateUser(user)); }
            return door.ServeAsync(connection, port);
        }
    }

    /// <summary>Makes the later calls as a user, unless the keyspace needs no login.</summary>
    /// <exception cref="RefusedException">The password is wrong, or the keyspace is unavailable.</exception>
    public async Task LoginAsync(DashboardLogin login)
    {
        try
        {
            var request = new AuthenticateRequest { Name = login.Name, Password = login.Password };
            AuthenticateResponse response =
                await AuthAsync("Authenticate", request, AuthenticateResponse.Parser).ConfigureAwait(false);
            _http.DefaultRequestHeaders.Add(TokenHeader.Grpc, response.Token);
        }
        catch (RefusedException e) when (e.Error == RpcErrors.AuthNotEnabled)
        {
            // The keyspace accepts the calls without a token.
        }
    }

    /// <summary>Calls a method of etcd's Auth service.</summary>
    /// <exception cref="RefusedException">The call failed.</exception>
    public Task<T> AuthAsync<T>(string method, IMessage request, MessageParser<T> parser)
        where T : IMessage<T> => CallAsync($"/etcdserverpb.Auth/{method}", request, parser);

    /// <summary>Calls an RPC.</summary>
    /// <exception cref="RefusedException">The call failed.</exception>
    public async Task<T> CallAsync<T>(string path, IMessage request, MessageParser<T> parser)
        where T : IMessage<T>
    {
        const int Prefix = Http2Connection.GrpcPrefixBytes;
        byte[] frame = [.. new byte[Prefix], .. request.ToByteArray()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - Prefix);
        using var content = new ByteArrayContent(frame) { Headers = { ContentType = new("application/grpc") } };
        using HttpResponseMessage response =
            await _http.PostAsync(new Uri(path, UriKind.Relative), content, _stop).ConfigureAwait(false);
        byte[] body = await response.Content.ReadAsByteArrayAsync(_stop).ConfigureAwait(false);
        return Field(response, "grpc-status") switch
        {
            "0" => parser.ParseFrom(body.AsSpan(Prefix)),
            null => throw new RefusedException(RpcErrors.ConnectionLost),
            string status => throw new RefusedException(new(
                (GrpcStatus)int.Parse(status, CultureInfo.InvariantCulture),
                Uri.UnescapeDataString(Field(response, "grpc-message") ?? ""))),
        };
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    // A response without a message has its status in the headers.
    private static string? Field(HttpResponseMessage response, string name) =>
        response.TrailingHeaders.TryGetValues(name, out IEnumerable<string>? values)
        || response.Headers.TryGetValues(name, out values)
            ? values.First()
            : null;
}

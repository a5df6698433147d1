using System.Buffers;
using System.Collections.Immutable;
using Microsoft.AspNetCore.Connections;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Aws;
using Quorate.Doors.Host;
using Quorate.Doors.Http1;
using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Registry;

/// <summary>Serves the requests of one HTTP connection to the schema registry.</summary>
internal sealed class RegistryConnection : HttpSession
{
    /// <summary>The scheme of the registry's ports.</summary>
    public static readonly UrlScheme Scheme = new("schema-registry", "schema-registrys", 8081);

    private const string ContentType = "application/vnd.schemaregistry.v1+json";
    private const int MaxMessageLength = 8192; // A message can quote the request.

    private readonly ImmutableArray<string> _allowedHosts;
    private readonly RequestDocument _request;

    private RegistryConnection(
        ConnectionContext connection, KafkaKeyspace keyspace, ImmutableArray<string> allowedHosts,
        ReadOnlyMemory<byte> known, CancellationToken stops)
        : base(connection, keyspace, known, stops)
    {
        (Keyspace, _allowedHosts, _request) = (keyspace, allowedHosts, new(Memory, Transport.Gone));
        (Output, Login) = (new(Memory, hasChecksum: false), new(this, keyspace));
    }

    public KafkaKeyspace Keyspace { get; }

    public RegistryLogin Login { get; }

    /// <summary>Collects the response.</summary>
    public ResponseDocument Output { get; }

    /// <summary>True if the clients of a port speak to the registry, and not Kafka's protocol.</summary>
    public static bool Serves(DoorPort port) => port.Scheme == Scheme.Clear || port.Scheme == Scheme.Tls;

    /// <summary>True if a connection begins with a letter, which the length of a Kafka request never does.</summary>
    public static async Task<bool> BeginsAsync(ConnectionContext connection, CancellationToken stops)
    {
        try
        {
            ReadOnlySequence<byte> first =
                (await connection.Transport.Input.ReadAsync(stops).ConfigureAwait(false)).Buffer;
            bool isLetter = first.FirstSpan is [>= (byte)'A' and <= (byte)'Z', ..];
            connection.Transport.Input.AdvanceTo(first.Start);
            return isLetter;
        }
        catch (Exception e) when (IsDisconnect(e))
        {
            return false;
        }
    }

    /// <summary>Serves a connection, and returns what the next member's door must know, or null at its end.</summary>
    public static async Task<ReadOnlyMemory<byte>?> ServeAsync(
        ConnectionContext connection, KafkaKeyspace keyspace, ImmutableArray<string> allowedHosts,
        ReadOnlyMemory<byte> known, CancellationToken stops)
    {
        using var session = new RegistryConnection(connection, keyspace, allowedHosts, known, stops);
        return await session.ServeAsync(session.ServeRequestAsync).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override void Dispose()
    {
        _request.Release();
        Output.Release();
        Output.Dispose();
        base.Dispose();
    }

    // Returns null for a bug, and for a connection that has ended.
    private static RegistryException? Translate(Exception failure) => failure switch
    {
        RegistryException own => own,
        SchemaException => new(RegistryError.InvalidSchema, $"Invalid schema: {failure.Message}"),
        CorruptFileException => new(RegistryError.Unavailable, "This member is repairing a damaged file."),
        HttpException { Fault: HttpFault.Busy } => new(RegistryError.Throttled, failure.Message),
        AwsException { Status: 413 } => new(RegistryError.TooLarge, failure.Message),
        HttpException or AwsException => new(RegistryError.BadRequest, failure.Message),
        _ => null,
    };

    private async ValueTask<ByteSource?> ServeRequestAsync()
    {
        var head = new HttpRequest();
        HttpBody? body = null;
        RegistryException? error = null;
        Output.SetText("", ContentType);
        try
        {
            await Transport.ReadHeadAsync(head, keepsBytes: false).ConfigureAwait(false);
            Response.Reset(head, body = new(Transport, head));
            await RunAsync(head, body).ConfigureAwait(false);
        }
        catch (Exception e) when ((error = Translate(e)) is not null)
        {
            if (body is null) { Response.Reset(head, body: null); }
            if (e is CorruptFileException damage) { Keyspace.ReportDamage(damage); }
            Response.Closes |= e is HttpException;
            Fail(error);
        }

        _request.Release();
        Memory.Scratch.Shrink(0);
        Output.Json.Flush();
        await Output.SendAsync(Response, error?.Status ?? 200).ConfigureAwait(false);
        Output.Release();
        return body is null ? Transport : body.TakeRest();
    }

    private async ValueTask RunAsync(HttpRequest head, HttpBody body)
    {
        if (Port?.Scheme == Scheme.Clear && !HostNames.IsAllowed(HostNames.Of(head), _allowedHosts))
        {
            throw new RegistryException(RegistryError.WrongHost, HostNames.Refusal);
        }

        // A web page can post to any address without a CORS preflight request. Browsers then add this header.
        if (head.Header("origin") is not null)
        {
            throw new RegistryException(RegistryError.Denied, "This port does not serve web pages.");
        }

        (RegistryApi api, Dictionary<string, string> parameters) = RegistryApi.Find(head);
        using var call = new RegistryCall(this, head, api, parameters);
        (long begun, RegistryError? result) = (Transport.BeginTiming(), null);
        AuditReceipt line;
        try
        {
            await ThrottleAsync().ConfigureAwait(false);
            if (head.Method is "POST" or "PUT")
            {
                // Only a user gets the memory for a large body. No view stays open while the client sends it.
                if (!(head.ContentLength <= Memory.SmallBytes))
                {
                    (await Login.OpenAsync(head).ConfigureAwait(false)).View.Dispose();
                }

                ReadOnlyMemory<byte> text = await _request.ReceiveAsync(body, head.ContentLength).ConfigureAwait(false);
                await call.RefreshAsync().ConfigureAwait(false);
                call.Body = new(await _request.ParseAsync(text).ConfigureAwait(false));
            }
            else
            {
                await call.RefreshAsync().ConfigureAwait(false);
            }

            await api.Serve(call).ConfigureAwait(false);
            result = RegistryError.None;
        }
        catch (Exception e) when (Translate(e) is { } error)
        {
            result = error.Error;
            throw;
        }
        finally
        {
            line = RegistryReport.Record(call, begun, result);
        }

        await line.WaitAsync().ConfigureAwait(false);
    }

    private void Fail(RegistryException error)
    {
        if (error.Error == RegistryError.Unauthorized) { Response.Header("WWW-Authenticate", "Basic realm=\"kafka\""); }
        Output.SetText("", ContentType);
        Output.Json.WriteStartObject();
        Output.Json.WriteNumber("error_code", (int)error.Error);
        Output.Json.WriteString("message", error.Message.AsSpan(0, Math.Min(error.Message.Length, MaxMessageLength)));
        Output.Json.WriteEndObject();
    }
}

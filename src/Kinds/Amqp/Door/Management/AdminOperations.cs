using System.Buffers;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quorate.Amqp.Door.Management.Definitions;
using Quorate.Doors.Common;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Management;

/// <summary>An operation of the console or the command line. Its fields and its response are JSON.</summary>
/// <param name="Name">The name of its route and of its <see cref="KindCommand"/>.</param>
/// <param name="Serve">Writes the response, or throws <see cref="ManagementException"/>.</param>
/// <param name="Changes">True if it may change something.</param>
internal sealed record AdminOperation(string Name, Func<AdminCall, ValueTask> Serve, bool Changes = false)
{
    /// <summary>True if its payload is a <see cref="PackedFile"/>. Only administrators may send one.</summary>
    public bool TakesFile { get; init; }
}

/// <summary>The table of operations.</summary>
internal static class AdminOperations
{
    private const int MaxFieldBytes = 16 * 1024;

    public static AdminOperation List { get; } = new("list", QueueReports.List);

    public static AdminOperation Show { get; } = new("show", QueueReports.Show);

    public static AdminOperation Peek { get; } = new("peek", QueueMessages.Peek);

    public static AdminOperation PeekHeld { get; } = new("peek-held", QueueMessages.PeekHeld);

    public static AdminOperation Exchanges { get; } = new("exchanges", ExchangeReports.List);

    public static AdminOperation Topics { get; } = new("topics", TopicReports.List);

    public static AdminOperation Create { get; } = new("create", TopologyCalls.DeclareQueueAsync, Changes: true);

    public static AdminOperation Delete { get; } = new("delete", TopologyCalls.DeleteQueueAsync, Changes: true);

    public static AdminOperation Purge { get; } = new("purge", QueueMessages.PurgeAsync, Changes: true);

    public static AdminOperation Redrive { get; } = new("redrive", QueueMessages.RedriveAsync, Changes: true);

    public static AdminOperation ListVirtualHosts { get; } = new("vhost-list", VirtualHosts.List);

    public static AdminOperation AddVirtualHost { get; } = new("vhost-add", VirtualHosts.AddAsync, Changes: true);

    public static AdminOperation DeleteVirtualHost { get; } =
        new("vhost-delete", VirtualHosts.DeleteAsync, Changes: true);

    public static AdminOperation Export { get; } = new("export", DefinitionsExport.Write);

    public static AdminOperation Import { get; } =
        new("import", DefinitionsImport.RunAsync, Changes: true) { TakesFile = true };

    public static AdminOperation CheckImport { get; } =
        new("import-check", DefinitionsImport.CheckAsync) { TakesFile = true };

    /// <summary>Those that the Queues page calls.</summary>
    public static ImmutableArray<AdminOperation> OfConsole { get; } =
        [List, Show, Exchanges, Topics, Peek, PeekHeld, Purge, Redrive];

    /// <summary>All of them, as <c>quorate queue</c> sends them to the client port.</summary>
    public static IEnumerable<KindCommand> Commands =>
        OfConsole.AddRange(Create, Delete, ListVirtualHosts, AddVirtualHost, DeleteVirtualHost)
            .AddRange(Export, Import, CheckImport)
            .Select(static operation => new KindCommand(operation.Name, request => ServeAsync(operation, request))
            {
                IsForEveryUser = !operation.TakesFile,
                DetailsOfKey = static key => Target.FromKey(key).Details(),
            });

    /// <summary>Parses the fields of an operation that takes no file.</summary>
    public static JsonDocument ParseFields(ReadOnlyMemory<byte> json) => json.Length <= MaxFieldBytes
        ? SavedJson.Parse(json)
        : throw ManagementException.Invalid($"The request exceeds {MaxFieldBytes} bytes.");

    private static async ValueTask<ReadOnlyMemory<byte>> ServeAsync(AdminOperation operation, KindRequest request)
    {
        KvCaller caller = request.Sender.Length == 0
            ? KvCaller.Nobody
            : new(KvCredential.Token, request.Sender, AuthQueries.State(request.View).Revision);
        var response = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(response, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        try
        {
            using JsonDocument fields = operation.TakesFile
                ? SavedJson.Parse(PackedFile.Unpack(request.Payload.Span))
                : ParseFields(request.Payload);
            await operation.Serve(new(request.Node, request.Keyspace.Shard, request.View, caller, json, request.Stop)
            {
                Target = Target.FromKey(request.Key),
                Fields = fields.RootElement,
            }).ConfigureAwait(false);
        }
        catch (ManagementException e)
        {
            throw e.Outcome is { } outcome
                ? new KindCommandException(outcome)
                : new KindCommandException(e.Message) { IsDenied = e.Status == 403 };
        }

        json.Flush();
        return response.WrittenMemory;
    }
}

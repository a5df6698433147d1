using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Quorate.Client.Calls;

/// <summary>The requests of one consumer to <c>/v1/messages</c>, including a topic's heartbeats.</summary>
internal sealed class ConsumerSession(CallPipeline calls, MessageSource source)
{
    private const int MaxReasonLength = 250;
    private const int SessionMilliseconds = 6000;

    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxTimeWithoutProgress = TimeSpan.FromMinutes(5);

    private readonly string _id = Guid.NewGuid().ToString("N");
    private string? _cursor;
    private bool _asksForShortSession = source.IsTopic;
    private long _progressTicks;

    /// <summary>Waits a moment for messages.</summary>
    public async Task<ConsumedMessage[]> ReceiveAsync(int max, long? visibilitySeconds, CancellationToken stop)
    {
        JsonObject request = Receive(max, Wait);
        if (visibilitySeconds is { } seconds) { request["visibilitySeconds"] = seconds; }
        JsonElement answer;
        try
        {
            answer = await SendAsync("receive", request, calls.Options.CallTimeout + Wait, stop).ConfigureAwait(false);
        }
        catch (RefusedException e) when (e.Status == StatusCode.InvalidArgument && _asksForShortSession)
        {
            // Release 5 does not know the field.
            _asksForShortSession = false;
            return await ReceiveAsync(max, visibilitySeconds, stop).ConfigureAwait(false);
        }

        _cursor = answer.GetProperty("cursor").GetString();
        return [.. answer.GetProperty("messages").EnumerateArray().Select(ConsumedMessage.Of)];
    }

    /// <summary>Keeps a topic's partitions during the work, as long as that calls <see cref="NoteProgress"/>.</summary>
    public async Task KeepPartitionsAsync(Func<Task> work)
    {
        using var timer = new PeriodicTimer(Heartbeat, calls.Options.Time);
        NoteProgress();
        Task beating = source.IsTopic ? BeatAsync(timer) : Task.CompletedTask;
        try
        {
            await work().ConfigureAwait(false);
        }
        finally
        {
            // A heartbeat that came after the next request would have an old cursor, or join the group again.
            timer.Dispose();
            await beating.ConfigureAwait(false);
        }
    }

    /// <summary>Notes that the consumer has begun another batch.</summary>
    public void NoteProgress() => Volatile.Write(ref _progressTicks, calls.Now.Ticks);

    /// <summary>Moves a message to the dead letters. Returns their name, or null if the message is stale.</summary>
    public async Task<string?> RejectAsync(ConsumedMessage message, string reason, CancellationToken stop)
    {
        var request = new JsonObject
        {
            ["keyspace"] = source.Keyspace,
            ["receipt"] = message.Json.GetProperty("receipt").GetString(),

            // The round trip replaces half a character at the cut.
            ["reason"] = Encoding.UTF8.GetString(
                Encoding.UTF8.GetBytes(reason[..Math.Min(reason.Length, MaxReasonLength)])),
        };
        JsonElement answer = await SendAsync("reject", request, calls.Options.CallTimeout, stop).ConfigureAwait(false);
        return answer.TryGetProperty("deadLetters", out JsonElement name) ? name.ToString() : null;
    }

    /// <summary>Gives a topic's partitions to the other consumers.</summary>
    public Task LeaveAsync() => source.IsTopic ? TrySendAsync("leave", Identity()) : Task.CompletedTask;

    private async Task BeatAsync(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            if (calls.Now.Ticks - Volatile.Read(ref _progressTicks) < MaxTimeWithoutProgress.Ticks
                && await TrySendAsync("receive", Receive(max: 1, TimeSpan.Zero)).ConfigureAwait(false) is { } answer)
            {
                _cursor = answer.GetProperty("cursor").GetString();
            }
        }
    }

    private JsonObject Receive(int max, TimeSpan wait)
    {
        JsonObject request = Identity();
        (request["max"], request["waitMs"]) = (max, (int)wait.TotalMilliseconds);
        if (_asksForShortSession) { request["sessionMs"] = SessionMilliseconds; }
        return request;
    }

    private JsonObject Identity()
    {
        JsonObject json = source.ToJson();
        json["consumer"] = _id;
        if (_cursor is not null) { json["cursor"] = _cursor; }
        return json;
    }

    private async Task<JsonElement?> TrySendAsync(string route, JsonObject request)
    {
        try
        {
            return await SendAsync(route, request, Heartbeat, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception e) when (e is QuorateException or ObjectDisposedException)
        {
            // The group removes a silent consumer by itself, and the committed offsets fence it.
            return null;
        }
    }

    // All three routes may be repeated: a lost message is delivered again, and a receipt is valid only once.
    private async Task<JsonElement> SendAsync(
        string route, JsonObject request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        BytesValue answer = await calls.CallAsync(
            new Rpc<BytesValue, BytesValue>("v1", $"messages/{route}", BytesValue.Parser) { IsJson = true },
            new() { Value = UnsafeByteOperations.UnsafeWrap(TransactionRunner.Encode(request)) },
            Repeat.Freely, timeout, cancellationToken, calls.Options.AttemptTimeout + Wait).ConfigureAwait(false);
        return JsonElement.Parse(answer.Value.Span, TransactionRpc.Limits);
    }
}

using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Management;

/// <summary>Peeks at messages, purges them and redrives them. Each call does bounded work.</summary>
internal static class QueueMessages
{
    private const int MaxBodyBytes = 64 * 1024;
    private const int MaxPageBytes = 2 * 1024 * 1024;
    private const int MaxCount = 1000;

    /// <summary>Returns a page of messages in the order of their delivery. It changes nothing.</summary>
    public static ValueTask Peek(AdminCall call) => WritePage(
        call, QueueQueries.Ready(call.View, call.CountsOf(call.ReadableQueue()), Cursor(call).After), areHeld: false);

    /// <summary>Returns a page of unacknowledged messages, the oldest delivery first.</summary>
    public static ValueTask PeekHeld(AdminCall call)
    {
        long queue = call.ReadableQueue().Id;
        return WritePage(call, call.Held.Of(queue, Cursor(call).After, call.Count(MaxCount) + 1), areHeld: true);
    }

    /// <summary>Deletes the ready messages, and returns their number.</summary>
    public static async ValueTask PurgeAsync(AdminCall call)
    {
        QueueDefinition queue = call.Queue();
        OpResult result =
            await call.RunAsync(queue.VirtualHost, batch => batch.Purge(queue.Name)).ConfigureAwait(false);
        new JsonObject { ["purged"] = result.Numbers[0] }.WriteTo(call.Json);
    }

    /// <summary>Runs one step of a redrive. Messages that arrive after its first step stay, so that it ends.</summary>
    public static async ValueTask RedriveAsync(AdminCall call)
    {
        QueueDefinition queue = call.Queue();
        (int count, (long after, long before)) = (call.Count(MaxCount), Cursor(call));
        OpResult result = await call.RunAsync(
            queue.VirtualHost, batch => batch.Redrive(queue.Name, "", count, after, before)).ConfigureAwait(false);
        var json = new JsonObject { ["moved"] = result.Numbers[0], ["skipped"] = result.Numbers[1] };
        if (result.Numbers[2] != 0) { json["next"] = Next(result.Numbers[2], result.Numbers[3]); }
        json.WriteTo(call.Json);
    }

    private static ValueTask WritePage(AdminCall call, IEnumerable<Entry> entries, bool areHeld)
    {
        (int left, long bytes, long after) = (call.Count(MaxCount), 0, Cursor(call).After);
        bool hasMore = false;
        call.Json.WriteStartObject();
        call.Json.WriteStartArray("messages");
        foreach (Entry entry in entries)
        {
            hasMore = left-- == 0 || bytes >= MaxPageBytes;
            if (hasMore) { break; }
            if (!QueueQueries.TryReadMessage(call.View, entry.Message, out Message message)) { continue; }
            JsonObject json = Describe(entry, message);
            if (areHeld) { json["redelivered"] = entry.IsRedelivered; }
            if (areHeld && entry.DeliveredAt != 0) { json["heldMs"] = call.AgeOf(entry.DeliveredAt); }
            json.WriteTo(call.Json);
            bytes += message.Body.Length + message.Properties.Bytes.Length;
            after = areHeld ? entry.Delivery : entry.Order;
        }

        call.Json.WriteEndArray();
        if (hasMore) { call.Json.WriteString("next", Next(after, 0)); }
        call.Json.WriteEndObject();
        return default;
    }

    // A string, because JavaScript would round these numbers.
    private static string Next(long after, long before) =>
        string.Create(CultureInfo.InvariantCulture, $"{after}-{before}");

    private static (long After, long Before) Cursor(AdminCall call) =>
        (call.Text("next") ?? Next(0, 0)).Split('-') is [string first, string second]
        && long.TryParse(first, CultureInfo.InvariantCulture, out long after) && after < long.MaxValue
        && long.TryParse(second, CultureInfo.InvariantCulture, out long before)
            ? (after, before)
            : throw ManagementException.Invalid("'next' must come from the last response.");

    private static JsonObject Describe(in Entry entry, in Message message)
    {
        FieldTable headers = message.Properties.Headers;
        var json = new JsonObject
        {
            ["exchange"] = Encoding.UTF8.GetString(message.Exchange),
            ["routingKey"] = Encoding.UTF8.GetString(message.RoutingKey),
            ["published"] = entry.Time,
            ["redelivered"] = entry.Deliveries > 0,
            ["properties"] = PropertyJson.Of(message.Properties),
            ["headers"] = FieldJson.Of(headers),
            ["body64"] = Convert.ToBase64String(message.Body[..Math.Min(message.Body.Length, MaxBodyBytes)]),
            ["bodyBytes"] = message.Body.Length,
        };
        if (entry.IsDeadLetter && headers["x-death"]?.Items() is [{ Table: { } death }, ..])
        {
            json["death"] = FieldJson.Of(death);
        }

        return json;
    }
}

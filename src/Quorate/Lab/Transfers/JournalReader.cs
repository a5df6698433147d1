using System.Text;
using System.Text.Json.Nodes;

namespace Quorate.Lab.Transfers;

/// <summary>
/// Passes each record of the topic and each message of the queue to the ledger, once and in order. It only peeks at the
/// queue, because a consumer could not tell a redelivery from a duplicate.
/// </summary>
/// <param name="calls">Reaches the members.</param>
/// <param name="ledger">Gets the texts.</param>
/// <param name="offset">The first offset to read in the topic.</param>
internal sealed class JournalReader(TransferCalls calls, TransferLedger ledger, long offset)
{
    private const int PageSize = 100;

    private long _offset = offset;
    private string _page = "null"; // The cursor of the queue's last page, as JSON. Only a full page has a next one.
    private int _readOfPage;

    /// <summary>Reads both journals to their ends.</summary>
    public async Task ReadAsync()
    {
        while (await ReadTopicAsync() && ledger.Violation is null) { }
        while (await ReadQueueAsync() && ledger.Violation is null) { }
    }

    private static string TextOf(JsonNode? base64) => Encoding.UTF8.GetString(Convert.FromBase64String($"{base64}"));

    private async Task<bool> ReadTopicAsync()
    {
        JsonNode page = await calls.AskAsync("streams/messages", $$"""
            {"keyspace":"{{TransferBank.TopicKeyspace}}","topic":"{{TransferBank.Name}}","partition":0,
            "position":"offset","offset":{{_offset}},"limit":{{PageSize}} }
            """);
        JsonArray records = page["messages"]!.AsArray();
        foreach (JsonNode? record in records)
        {
            ledger.Read(Journal.Topic, TextOf(record!["value64"]));
            _offset = (long)record["offset"]! + 1;
        }

        return records.Count == PageSize;
    }

    private async Task<bool> ReadQueueAsync()
    {
        JsonNode page = await calls.AskAsync("queues/peek", $$"""
            {"keyspace":"{{TransferBank.QueueKeyspace}}","vhost":"/","queue":"{{TransferBank.Name}}",
            "count":{{PageSize}},"next":{{_page}} }
            """);
        foreach (JsonNode? message in page["messages"]!.AsArray().Skip(_readOfPage))
        {
            ledger.Read(Journal.Queue, TextOf(message!["body64"]));
            _readOfPage++;
        }

        if (page["next"] is not { } next) { return false; }
        (_page, _readOfPage) = (next.ToJsonString(), 0);
        return true;
    }
}

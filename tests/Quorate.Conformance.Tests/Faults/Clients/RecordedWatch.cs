using System.Text.Json.Nodes;
using Quorate.Checking.Checkers;
using Quorate.Client;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>A watch of Quorate.Client, which resumes by itself. To the etcd model it is one unbroken stream.</summary>
internal static class RecordedWatch
{
    /// <summary>Watches the keys of <see cref="StoreWorkload"/> until the watch fails or is stopped.</summary>
    public static async Task RunAsync(QuorateClient client, Journal journal, CancellationToken stop)
    {
        int process = journal.NewProcess();
        string function = "watch";
        journal.Store.Write(process, HistoryEventType.Invoke, function, "e/", more: ("range_end", "e0"));
        try
        {
            await foreach (WatchBatch batch in
                client.WatchAsync(KeyRange.Prefix("e/"), new() { Announce = true }, stop))
            {
                (string, JsonNode?)[] content = function == "watch" ? []
                    : batch.Events.IsEmpty ? [("progress", true)]
                    : [("events", new JsonArray([.. batch.Events.Select(ToJson)]))];
                journal.Store.Write(
                    process, HistoryEventType.Ok, function, more: [("revision", batch.Revision), .. content]);
                journal.Store.Write(process, HistoryEventType.Invoke, function = "watch-next");
            }
        }
        catch (Exception e) when (e is QuorateException or OperationCanceledException)
        {
            journal.Store.Write(process, HistoryEventType.Fail, function, more: ("error", e.Message));
        }
    }

    private static JsonObject ToJson(WatchEvent change)
    {
        KeyValue item = change.Item;
        var json = new JsonObject { ["type"] = "delete", ["key"] = item.Key.ToString(), ["mod"] = item.ModRevision };
        if (change.Kind == WatchEventKind.Delete) { return json; }
        (json["type"], json["value"]) = ("put", item.Value.ToString());
        (json["create"], json["version"]) = (item.CreateRevision, item.Version);
        return json;
    }
}

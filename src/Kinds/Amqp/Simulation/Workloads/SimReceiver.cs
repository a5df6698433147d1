using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Simulation;

namespace Quorate.Amqp.Simulation;

/// <summary>An SQS client that deletes messages, lets their visibility timeouts pass, and uses old receipts.</summary>
internal sealed class SimReceiver(QueueWorkload workload, SimQueue queue, Prng random, long end)
{
    private const int VisibilitySeconds = 1;

    private readonly int _client = workload.Cluster.ClientLinks.NextClient();
    private SimHttpLink? _link;

    private SimCluster Cluster => workload.Cluster;

    private MessageLedger Ledger => workload.Ledger;

    public void Start() => workload.Later(random, Receive);

    private void Receive()
    {
        if (Cluster.Now >= end)
        {
            _link?.Close();
            return;
        }

        long askedAt = Cluster.Now;
        string options = $"'VisibilityTimeout':{VisibilitySeconds},'WaitTimeSeconds':{random.Below(2)}";
        Call("ReceiveMessage", $"{options},'AttributeNames':['All']", answer =>
        {
            if (answer?["Messages"] is JsonArray and [{ } message]) { Take(message, askedAt); }
            else { Start(); }
        });
    }

    private void Take(JsonNode message, long askedAt)
    {
        int count = int.Parse((string)message["Attributes"]!["ApproximateReceiveCount"]!, CultureInfo.InvariantCulture);
        SimCopy copy = Ledger.Deliver(queue, new(0, count > 1, (string)message["Body"]!), askedAt);
        var receipt = new SimReceipt((string)message["ReceiptHandle"]!, count, askedAt);
        SimReceipt? older = copy.Receipts.FindLast(one => one.Count < count);
        Ledger.Demand(copy.Receipts.TrueForAll(one => one.Count != count), $"{copy} has two receipts numbered {count}");
        Ledger.Demand(older is null || MayBeVisible(older), $"{copy} is visible again before its timeout");
        copy.Receipts.Add(receipt);
        bool usesOlder = older is not null && random.Chance(1, 2);
        if (!usesOlder && random.Chance(1, 2)) { Start(); }
        else
        {
            copy.MayBeAcknowledged = true;
            bool mustDelete = !usesOlder || Cluster.Options.Level >= FeatureLevel.AmazonQueueRules;
            Delete(usesOlder ? older! : receipt, () =>
            {
                if (mustDelete && !MayBeVisible(receipt)) { Ledger.Acknowledge(copy); }
            });
        }
    }

    private bool MayBeVisible(SimReceipt receipt) => Ledger.MayHavePassed(VisibilitySeconds * 1_000, receipt.AskedAt);

    private void Delete(SimReceipt receipt, Action deleted) =>
        Call("DeleteMessage", $"'ReceiptHandle':'{receipt.Handle}'", answer =>
        {
            if (answer is not null) { deleted(); }
            Start();
        });

    // The answer is null if a fault has failed the call.
    private void Call(string operation, string members, Action<JsonNode?> done)
    {
        if (_link is null or { IsOver: true })
        {
            _link = workload.Door.FindServer(_client, random) is { } server
                ? new(Cluster, _client, server, random)
                : null;
        }

        if (_link is null)
        {
            done(null);
            return;
        }

        string json = $"{{'QueueUrl':'http://queues/000000000000/{queue.Name}',{members}}}".Replace('\'', '"');
        string[] lines =
        [
            "POST / HTTP/1.1", "Host: queues", "Content-Type: application/x-amz-json-1.0",
            $"X-Amz-Target: AmazonSQS.{operation}", $"Content-Length: {json.Length}", "", json,
        ];
        byte[] request = Encoding.ASCII.GetBytes(string.Join("\r\n", lines));
        _link.Send(request, rest: 0, pauseMicros: 0, random.Between(1_500_000, 4_000_000), response =>
        {
            string body = Encoding.UTF8.GetString(response.Body);
            Cluster.Trace(-1, "sqs-response", (ulong)(response.Status + 1), $"client {_client}: {operation} {body}");
            bool isExplained = response.Status is <= 0 or 200 or >= 500
                || body.Contains("Throttl", StringComparison.Ordinal);
            Cluster.Demand(isExplained, SimCheck.Answers, $"{operation} gets {response.Status} {body}");
            if (!response.IsSuccess || response.Header("Connection") == "close") { _link.Close(); }
            done(response.IsSuccess ? JsonNode.Parse(body) : null);
        });
    }
}

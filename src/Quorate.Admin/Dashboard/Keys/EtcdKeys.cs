using System.Globalization;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Quorate.Admin.Dashboard.Users;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Keys;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin.Dashboard.Keys;

/// <summary>The keys of an etcd keyspace, as this node has them, with the rights that the user has there.</summary>
internal sealed class EtcdKeys(RpcServer door, RpcService service, IKeyService keys, string keyspace) : IKeyBrowser
{
    private const int MostVersions = 20;
    private const long MostListedBytes = 4 * 1024 * 1024; // Of keys and values that a list passes.

    private static readonly TimeSpan PatienceForLeases = TimeSpan.FromSeconds(1); // Without a leader nobody knows how long one is good.

    /// <inheritdoc/>
    public async ValueTask<DashboardAnswer> ListAsync(KeyQuestion question, DashboardRequest request)
    {
        (RpcCall call, DashboardAnswer? refusal) = await IdentifyAsync(request).ConfigureAwait(false);
        if (refusal is not null) { return refusal; }
        byte[] from = question.Key.Length == 0 ? [0] : question.Key;
        if (question.After is { } after && !TryGoOn(after, out from))
        {
            return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, "'after' must be a response's 'next'.");
        }

        var ranges = new Queue<(byte[], byte[])>(
            await ReadableAsync(from, EndOf(question.Key), call).ConfigureAwait(false));
        var query = new RangeQuery { Limit = KeyQuestion.Rows, Revision = question.Revision ?? 0 };
        var rows = new JsonArray();
        long bytes = 0;
        bool isInRange = false;
        bool isMore;
        do
        {
            if (!isInRange)
            {
                (byte[] key, byte[] end) = ranges.Dequeue();
                query = query with { Key = key, RangeEnd = end };
            }

            (RangeResult page, RpcError? error) = await keys.ReadSome(query, call).ConfigureAwait(false);
            if (error is not null) { return Refuse(error); }
            foreach (KeyValueRecord record in page.Records)
            {
                bytes += record.Key.Length + record.Value.Length;
                from = [.. record.Key.Span, 0];
                rows.Add((JsonNode)Describe(record, question.WithValues ? question.Most : 0));
            }

            (isInRange, isMore) = (page.More, page.More || ranges.Count > 0);
            query = query with { Key = from, Limit = KeyQuestion.Rows - rows.Count, Revision = page.Revision }; // All of one moment.
        }
        while (isMore && rows.Count < KeyQuestion.Rows && bytes < MostListedBytes);
        await AddLeasesAsync(rows, call).ConfigureAwait(false);
        var answer = new JsonObject { ["rows"] = rows, ["revision"] = query.Revision };
        if (isMore) { answer["next"] = Convert.ToBase64String(from.AsSpan(0, from.Length - 1)); }
        return DashboardAnswer.Json(answer);
    }

    /// <inheritdoc/>
    public async ValueTask<DashboardAnswer> ShowAsync(KeyQuestion question, DashboardRequest request)
    {
        (RpcCall call, DashboardAnswer? refusal) = await IdentifyAsync(request).ConfigureAwait(false);
        if (refusal is not null) { return refusal; }
        (RangeResult found, RpcError? error) = await keys.ReadSome(new RangeQuery { Key = question.Key, Revision = question.Revision ?? 0 }, call).ConfigureAwait(false);
        if (error is not null) { return Refuse(error); }
        if (found.Records.IsEmpty) { return Missing(question); }
        JsonObject row = Describe(found.Records[0], question.Most);
        await AddLeasesAsync([row], call).ConfigureAwait(false);
        return DashboardAnswer.Json(row);
    }

    /// <inheritdoc/>
    public async ValueTask<DashboardAnswer> VersionsAsync(KeyQuestion question, DashboardRequest request)
    {
        (RpcCall call, DashboardAnswer? refusal) = await IdentifyAsync(request).ConfigureAwait(false);
        if (refusal is not null) { return refusal; }
        var versions = new JsonArray();
        long revision = question.Revision ?? 0;
        while (versions.Count < MostVersions)
        {
            (RangeResult found, RpcError? error) = await keys.ReadSome(new RangeQuery { Key = question.Key, Revision = revision }, call).ConfigureAwait(false);
            if (error == RpcErrors.Compacted && versions.Count > 0) { return DashboardAnswer.Json(new JsonObject { ["versions"] = versions, ["compacted"] = true }); }
            if (error is not null) { return Refuse(error); }
            if (found.Records.IsEmpty) { break; }
            KeyValueRecord record = found.Records[0];
            versions.Add((JsonNode)Describe(record, question.Most));
            revision = record.ModRevision - 1;
            if (record.Version == 1) { return DashboardAnswer.Json(new JsonObject { ["versions"] = versions }); }
        }

        return versions.Count == 0 ? Missing(question) : DashboardAnswer.Json(new JsonObject { ["versions"] = versions, ["next"] = revision });
    }

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> PutAsync(KeyQuestion question, DashboardRequest request)
    {
        // A key that hangs on a lease goes on to do so.
        var put = new PutRequest { Key = ByteString.CopyFrom(question.Key), Value = ByteString.CopyFrom(question.Value), IgnoreLease = question.Revision > 0 };
        return ChangeAsync(question, request, new RequestOp { RequestPut = put }, $"put {KeyQuestion.NameOf(question.Key)} in {keyspace}, {question.Value.Length} bytes");
    }

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> DeleteAsync(KeyQuestion question, DashboardRequest request) => ChangeAsync(
        question, request, new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFrom(question.Key) } },
        $"deleted {KeyQuestion.NameOf(question.Key)} in {keyspace}");

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> EditAsync(KeyQuestion question, DashboardRequest request) => new(
        DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, "An etcd key has no elements. Use keys/put."));

    /// <inheritdoc/>
    public async ValueTask<bool> AcceptsAsync(DashboardLogin login, DashboardRequest request)
    {
        using var client = new AdminClient(door, keyspace, request);
        try
        {
            await client.LoginAsync(login).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is RefusedException or HttpRequestException)
        {
            return false;
        }
    }

    private async ValueTask<DashboardAnswer> ChangeAsync(KeyQuestion question, DashboardRequest request, RequestOp change, string done)
    {
        (RpcCall call, DashboardAnswer? refusal) = await IdentifyAsync(request).ConfigureAwait(false);
        if (refusal is not null) { return refusal; }
        var txn = new TxnRequest { Success = { change } };
        if (question.Revision is { } seen)
        {
            txn.Compare.Add(new Compare { Key = ByteString.CopyFrom(question.Key), Target = Compare.Types.CompareTarget.Mod, Result = Compare.Types.CompareResult.Equal, ModRevision = seen });
        }

        RpcResult result = await keys.Txn(txn, call).ConfigureAwait(false);
        if (result.Error is { } error) { return Refuse(error); }
        var response = (TxnResponse)(await result.InOne().ConfigureAwait(false)).Response!;
        return response.Succeeded
            ? DashboardAnswer.Done(done)
            : DashboardAnswer.Refuse(
                StatusCodes.Status409Conflict,
                question.Revision == 0
                    ? "A key with this name already exists."
                    : "Another client has changed this key. Reload the key and try again.");
    }

    private ValueTask<(RpcCall Call, DashboardAnswer? Refusal)> IdentifyAsync(DashboardRequest request) => EtcdCaller.IdentifyAsync(service, keyspace, request);

    // Returns the parts of a range that the user may read. Without any it returns the range, which is then refused.
    private async ValueTask<(byte[], byte[])[]> ReadableAsync(byte[] key, byte[] end, RpcCall call)
    {
        KeyspaceAccess access = service.Served.Access;
        using IReadView? view =
            (await access.Open(ReadLevel.Local, call, KvNeeds.User).ConfigureAwait(false)).Read.View;
        KvUserAccess? user = view is not null && access.Gate.StateOf(view) is { IsEnabled: true } state
            ? access.Gate.AccessOf(view, state, access.Gate.Identify(call, view).Caller)
            : null;
        return user?.ReadableWithin(key, end).ToArray() is [_, ..] readable ? readable : [(key, end)];
    }

    // Seconds that the keys' leases are good for, as far as that is known soon.
    private async ValueTask AddLeasesAsync(IEnumerable<JsonNode?> rows, RpcCall call)
    {
        using CancellationTokenSource patience = service.Served.Node.Time.CreateTimeout(PatienceForLeases, call.Stop);
        await Task.WhenAll(rows.OfType<JsonObject>().Where(static row => row.ContainsKey("lease")).GroupBy(static row => (string)row["lease"]!).Select(async hanging =>
        {
            long id = long.Parse(hanging.Key, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            RpcResult result = await keys.LeaseTimeToLive(new LeaseTimeToLiveRequest { ID = id }, call with { Stop = patience.Token }).ConfigureAwait(false);
            if (result.Response is not LeaseTimeToLiveResponse { TTL: >= 0 and var seconds }) { return; }
            foreach (JsonObject row in hanging) { row["ttl"] = seconds * 1000; }
        })).ConfigureAwait(false);
    }

    private static JsonObject Describe(KeyValueRecord record, int most = 0)
    {
        var row = new JsonObject
        {
            ["key64"] = Convert.ToBase64String(record.Key.Span),
            ["bytes"] = record.Value.Length,
            ["revision"] = record.ModRevision,
            ["created"] = record.CreateRevision,
            ["version"] = record.Version,
        };
        if (record.Lease != 0) { row["lease"] = record.Lease.ToString("x", CultureInfo.InvariantCulture); }
        if (most > 0) { row["value64"] = Convert.ToBase64String(record.Value.Span[..Math.Min(most, record.Value.Length)]); }
        return row;
    }

    private static bool TryGoOn(string after, out byte[] from)
    {
        byte[] last = new byte[after.Length + 1];
        bool isRight = Convert.TryFromBase64String(after, last, out int length) && length > 0;
        from = last[..(length + 1)];
        return isRight;
    }

    // The first key behind all that begin so; "\0" stands for the end.
    private static byte[] EndOf(byte[] prefix)
    {
        int last = prefix.AsSpan().LastIndexOfAnyExcept((byte)0xFF);
        return last < 0 ? [0] : [.. prefix.AsSpan(0, last), (byte)(prefix[last] + 1)];
    }

    private static DashboardAnswer Missing(KeyQuestion question) => DashboardAnswer.Refuse(
        StatusCodes.Status404NotFound,
        question.Revision is { } revision
            ? $"The key did not exist at revision {revision}."
            : "The key does not exist.");

    private static DashboardAnswer Refuse(RpcError error) => DashboardAnswer.Refuse(JsonGateway.HttpStatus(error.Status), error.Message);
}

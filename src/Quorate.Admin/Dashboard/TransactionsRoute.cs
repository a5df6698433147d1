using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Admin.Dashboard;

/// <summary>
/// The route of the Transactions page. It lists open transactions and contended keys from one replica of each shard.
/// </summary>
internal static class TransactionsRoute
{
    /// <summary>Its path.</summary>
    public const string Path = "transactions";

    private const int MaxRows = 100;

    /// <summary>The route, served by a member.</summary>
    /// <param name="host">Has its etcd door.</param>
    public static DashboardRoute Of(DoorHost host) => new(Path, request => ServeAsync(host, request));

    private static async ValueTask<DashboardAnswer> ServeAsync(DoorHost host, DashboardRequest request)
    {
        DashboardSession session = request.Session;
        var admin = AdminService.Of(host.Doors.OfType<RpcServer>().First().ServiceOf(null)!);
        ImmutableArray<ShardTransactions> shards =
            await admin.Transactions.SurveyAsync(session.Sees, request.Stop).ConfigureAwait(false);
        JsonNode[] open =
        [
            .. shards.SelectMany(static shard => shard.Parts, static (shard, part) => (shard.Keyspace, Part: part))
                .OrderByDescending(static one => one.Part.AgeMs).GroupBy(static one => one.Part.Attempt)
                .Take(MaxRows).Select(parts => Open([.. parts], session)),
        ];

        // A session belongs to a user of the cluster, so it has no right to a keyspace with users of its own.
        HashSet<string> readable =
        [
            .. shards.Where(static shard => shard.AdmitsClusterUsers).Select(static shard => shard.Keyspace)
                .Where(keyspace => session.IsRoot || session.Rights?.ReadsAll(keyspace) == true),
        ];
        JsonNode[] contended =
        [
            .. shards.SelectMany(static shard => shard.Contended, static (shard, key) => (shard.Keyspace, Key: key))
                .OrderByDescending(static one => one.Key.Locked + one.Key.FalseConditions)
                .Take(MaxRows).Select(one => Contended(one.Keyspace, one.Key, readable.Contains(one.Keyspace))),
        ];
        IEnumerable<string> silent = shards.Where(static shard => shard.Member == 0).Select(static one => one.Keyspace);
        return DashboardAnswer.Json(new JsonObject
        {
            ["open"] = new JsonArray(open),
            ["contended"] = new JsonArray(contended),
            ["silent"] = Names(silent),
            ["isUpgraded"] = admin.Transactions.ReportsContention,
        });
    }

    // The oldest part comes first.
    private static JsonObject Open((string Keyspace, PreparedPartInfo Part)[] parts, DashboardSession session)
    {
        PreparedPartInfo oldest = parts[0].Part;
        var json = new JsonObject
        {
            ["attempt"] = oldest.Attempt,
            ["age"] = oldest.AgeMs,
            ["locks"] = parts.Sum(static one => one.Part.Locks),
            ["keyspaces"] = Names(parts.Select(static one => one.Keyspace)),
        };
        if (session.Sees(oldest.CoordinatorKeyspace)) { json["coordinator"] = oldest.CoordinatorKeyspace; }
        return json;
    }

    private static JsonObject Contended(string keyspace, ContendedKeyInfo key, bool isReadable)
    {
        var json = new JsonObject
        {
            ["keyspace"] = keyspace,
            ["locked"] = key.Locked,
            ["falseConditions"] = key.FalseConditions,
            ["first"] = key.FirstAgeMs,
            ["last"] = key.LastAgeMs,
        };
        if (key.WholeShard) { json["isWholeShard"] = true; }
        else if (isReadable)
        {
            json["key64"] = key.Title.ToBase64();
            json["isCut"] = key.Cut;
        }

        return json;
    }

    private static JsonArray Names(IEnumerable<string> keyspaces) =>
        new([.. keyspaces.Distinct().Order(StringComparer.Ordinal).Select(static name => (JsonNode)name)]);
}

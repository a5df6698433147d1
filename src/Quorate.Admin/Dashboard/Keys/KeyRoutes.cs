using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Keys;
using Quorate.Doors.Dashboard.Reports;
using Quorate.Doors.Host;
using Quorate.Doors.Kinds;
using Quorate.Node;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;

namespace Quorate.Admin.Dashboard.Keys;

/// <summary>What the page of keys asks a node for.</summary>
public static class KeyRoutes
{
    /// <summary>The calls, for a table.</summary>
    /// <param name="serve">Serves each of them.</param>
    public static ImmutableArray<DashboardRoute> All(Func<string, DashboardRequest, ValueTask<DashboardAnswer>> serve)
    {
        DashboardRoute Route(string path) => new(path, request => serve(path, request));
        return
        [
            Route("keys/keyspaces"),
            Route("keys/list") with { OnlyAsks = true },
            Route("keys/show") with { OnlyAsks = true },
            Route("keys/versions") with { OnlyAsks = true },
            Route("keys/put") with { IsAction = true },
            Route("keys/delete") with { IsAction = true },
            Route("keys/edit") with { IsAction = true },
        ];
    }

    /// <summary>The calls, served by a node.</summary>
    /// <param name="host">Has its etcd door.</param>
    /// <param name="node">The node.</param>
    /// <param name="kinds">The other kinds of keyspace.</param>
    internal static ImmutableArray<DashboardRoute> Of(DoorHost host, INodeClient node, DoorKinds kinds) =>
        All((path, request) => ServeAsync(host, node, kinds, path, request));

    private static async ValueTask<DashboardAnswer> ServeAsync(
        DoorHost host, INodeClient node, DoorKinds kinds, string path, DashboardRequest request)
    {
        if (path == "keys/keyspaces") { return DashboardAnswer.Json(Keyspaces(host, node, kinds, request.Session)); }
        (KeyQuestion? question, DashboardAnswer? refusal) = KeyQuestion.Read(request.Body);
        if (question is null) { return refusal!; }
        Keyspace? keyspace = node.Keyspaces.Find(question.Keyspace);

        // A protected keyspace gives the same answer, so it does not show which names exist.
        DashboardAnswer? hidden = request.Session.Sees(question.Keyspace) ? null : DashboardAnswer.AskForLogin(
            question.Keyspace, request.Login is null ? null : DashboardAnswer.WrongPassword);
        if (Find(host, node, kinds, keyspace, question.Keyspace) is not { } keys)
        {
            return hidden ?? DashboardAnswer.Refuse(
                StatusCodes.Status404NotFound,
                keyspace is null
                    ? $"The keyspace '{question.Keyspace}' does not exist."
                    : $"The keyspace '{keyspace.Name}' does not store keys. Choose another keyspace.");
        }

        // etcd has no empty key. Elsewhere it is a key like any other, if the request names it.
        bool hasKey = question.Key.Length > 0 || (keys is not EtcdKeys && request.Body.TryGetProperty("key64", out _));
        if (!hasKey && path != "keys/list")
        {
            return hidden
                ?? DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, "'key64' must name a key, in base64.");
        }

        if (keys is EtcdKeys && question.Delimiter.Length > 0)
        {
            return hidden ?? DashboardAnswer.Refuse(
                StatusCodes.Status400BadRequest, "Only a Redis keyspace takes 'delimiter64'.");
        }

        // Each kind refuses one route without asking for a login.
        if (hidden is not null && path == (keys is EtcdKeys ? "keys/edit" : "keys/versions")) { return hidden; }
        request = request.For(question.Keyspace);
        ShardId first = keyspace?.Shard ?? ShardId.First;
        if (!node.CanServe(first))
        {
            bool isKnown = hidden is null
                || (request.Login is { } login && await keys.AcceptsAsync(login, request).ConfigureAwait(false));
            return isKnown ? NotHere(node, question.Keyspace, first) : hidden!;
        }

        try
        {
            DashboardAnswer answer = path switch
            {
                "keys/list" => await keys.ListAsync(question, request).ConfigureAwait(false),
                "keys/show" => await keys.ShowAsync(question, request).ConfigureAwait(false),
                "keys/versions" => await keys.VersionsAsync(question, request).ConfigureAwait(false),
                "keys/put" => await keys.PutAsync(question, request).ConfigureAwait(false),
                "keys/delete" => await keys.DeleteAsync(question, request).ConfigureAwait(false),
                "keys/edit" => await keys.EditAsync(question, request).ConfigureAwait(false),
                _ => throw Invariant.Unreachable(path),
            };
            return answer.Failure is { } failure
                ? DashboardAnswer.Refuse(answer.Status, RpcErrors.Of(failure).Message)
                : answer;
        }
        catch (CorruptFileException damage)
        {
            foreach (ShardId shard in keyspace?.Shards ?? [ShardId.First]) { node.ReportCorruption(shard, damage); } // Of whose files it is, each knows itself.
            return DashboardAnswer.Refuse(
                StatusCodes.Status503ServiceUnavailable,
                "This member has found corrupt data on its disk and is repairing it. Try again or use another member.");
        }
    }

    private static JsonArray Keyspaces(
        DoorHost host, INodeClient node, DoorKinds kinds, DashboardSession session) => new(
    [
        Describe(KeyspaceRules.DefaultName, Catalog.KeyValue, hasKeys: true),
        .. node.Keyspaces.All.Where(keyspace => session.Sees(keyspace.Name)).Select(keyspace => Describe(
            keyspace.Name, kinds.Catalog.Find(keyspace.Machine),
            keyspace.Machine == Catalog.KeyValue.Id || Find(host, node, kinds, keyspace, keyspace.Name) is not null)),
    ]);

    private static JsonObject Describe(string name, MachineKind? kind, bool hasKeys) =>
        new() { ["name"] = name, ["kind"] = kind?.Name ?? "unknown", ["hasKeys"] = hasKeys };

    private static DashboardAnswer NotHere(INodeClient node, string keyspace, ShardId shard)
    {
        MemberNames names = MemberNames.Of(node);
        string[] holders = [.. node.NodesHosting(shard).Where(one => one != node.Node).Select(one => names[one])];
        return DashboardAnswer.Refuse(
            StatusCodes.Status503ServiceUnavailable,
            $"This member has no usable replica of {keyspace}. " +
            (holders.Length > 0 ? $"Open the console of {string.Join(" or ", holders)}." : "Try again later."));
    }

    private static IKeyBrowser? Find(DoorHost host, INodeClient node, DoorKinds kinds, Keyspace? keyspace, string name)
    {
        if (keyspace is not null && kinds.Find(keyspace.Machine) is { } kind)
        {
            return kind.KeysOf(host, node, keyspace);
        }

        bool isEtcd = keyspace is null ? name == KeyspaceRules.DefaultName : keyspace.Machine == Catalog.KeyValue.Id;
        RpcServer? door = host.Doors.OfType<RpcServer>().FirstOrDefault();
        return isEtcd && door?.ServiceOf(name) is { Keys: { } keys } service
            ? new EtcdKeys(door, service, keys, name)
            : null;
    }
}

using System.Collections.Immutable;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Quorate.Admin.Dashboard.Keys;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Rpc;

namespace Quorate.Admin.Dashboard;

/// <summary>What operators do to a keyspace from its page: <c>{"keyspace":"default"}</c>, each by the RPC that their tools use, with the rights that it demands. Never a fault.</summary>
public static class MaintenanceRoutes
{
    /// <summary>The calls, served by a node.</summary>
    /// <param name="host">Has its etcd door.</param>
    public static ImmutableArray<DashboardRoute> Of(DoorHost host)
    {
        DashboardRoute Route(string path, Func<Keeper, DashboardRequest, ValueTask<DashboardAnswer>> serve) => new(path, request => ServeAsync(host, request, serve)) { IsAction = true };
        return [Route("maintenance/move-leader", MoveLeaderAsync), Route("maintenance/compact", CompactAsync), Route("maintenance/disarm", DisarmAsync)];
    }

    private static async ValueTask<DashboardAnswer> ServeAsync(DoorHost host, DashboardRequest request, Func<Keeper, DashboardRequest, ValueTask<DashboardAnswer>> serve)
    {
        if (RequestBody.Text(request.Body, "keyspace") is not { } keyspace)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, "'keyspace' must name a keyspace.");
        }

        if (host.Doors.OfType<RpcServer>().FirstOrDefault()?.ServiceOf(keyspace) is not { } service)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status404NotFound, $"The keyspace '{keyspace}' does not exist.");
        }

        request = request.For(keyspace);
        (RpcCall call, DashboardAnswer? refusal) = await EtcdCaller.IdentifyAsync(service, keyspace, request).ConfigureAwait(false);
        if (refusal is not null) { return refusal; }
        try
        {
            return await serve(new Keeper(keyspace, service, call), request).ConfigureAwait(false);
        }
        catch (RefusedException e)
        {
            return DashboardAnswer.Refuse(JsonGateway.HttpStatus(e.Error.Status), e.Error.Message);
        }
    }

    // To a member by its name, since that is what the page shows.
    private static async ValueTask<DashboardAnswer> MoveLeaderAsync(Keeper keeper, DashboardRequest request)
    {
        string name = RequestBody.Text(request.Body, "to") ?? "";
        var members = await keeper.AskAsync<MemberListResponse>("/etcdserverpb.Cluster/MemberList", new MemberListRequest()).ConfigureAwait(false);
        if (members.Members.FirstOrDefault(member => member.Name == name) is not { } to)
        {
            return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, $"'to' is '{name}'; it must be {string.Join(", ", members.Members.Select(static member => member.Name))}.");
        }

        await keeper.AskAsync<MoveLeaderResponse>("/etcdserverpb.Maintenance/MoveLeader", new MoveLeaderRequest { TargetID = to.ID }).ConfigureAwait(false);
        return DashboardAnswer.Done($"{name} is now the leader of {keeper.Keyspace}");
    }

    private static async ValueTask<DashboardAnswer> CompactAsync(Keeper keeper, DashboardRequest request)
    {
        if (keeper.Service.ObjectionTo("/etcdserverpb.KV/Compact") is not null) { return DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, $"{keeper.Keyspace} keeps no history."); }
        long revision = (await keeper.AskAsync<StatusResponse>("/etcdserverpb.Maintenance/Status", new StatusRequest()).ConfigureAwait(false)).Header.Revision;
        await keeper.AskAsync<CompactionResponse>("/etcdserverpb.KV/Compact", new CompactionRequest { Revision = revision }).ConfigureAwait(false);
        return DashboardAnswer.Done($"compacted the history of {keeper.Keyspace} up to revision {revision}");
    }

    private static async ValueTask<DashboardAnswer> DisarmAsync(Keeper keeper, DashboardRequest request)
    {
        const string Alarm = "/etcdserverpb.Maintenance/Alarm";
        var raised = await keeper.AskAsync<AlarmResponse>(Alarm, new AlarmRequest()).ConfigureAwait(false);
        foreach (AlarmMember alarm in raised.Alarms)
        {
            await keeper.AskAsync<AlarmResponse>(Alarm, new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, MemberID = alarm.MemberID, Alarm = alarm.Alarm }).ConfigureAwait(false);
        }

        return DashboardAnswer.Done(raised.Alarms.Count == 0 ? $"{keeper.Keyspace} has no alarm" : $"disarmed {string.Join(", ", raised.Alarms.Select(static alarm => alarm.Alarm))} of {keeper.Keyspace}");
    }

    private sealed record Keeper(string Keyspace, RpcService Service, RpcCall Call)
    {
        /// <summary>Calls an RPC as its table has it, rights included.</summary>
        public async ValueTask<T> AskAsync<T>(string path, IMessage request)
            where T : IMessage
        {
            RpcResult result = await (await Service.Serve(Service.Rpcs.ByPath[path], request, Call).ConfigureAwait(false)).InOne().ConfigureAwait(false);
            return result.Error is { } error ? throw new RefusedException(error) : (T)result.Response!;
        }
    }
}

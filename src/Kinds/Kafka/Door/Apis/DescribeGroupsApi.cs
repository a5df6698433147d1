using Quorate.Core;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Groups;
using Quorate.Replication;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Tells tools who is in a group, and what each has.</summary>
internal static class DescribeGroupsApi
{
    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        List<string> names = call.Request.List(static from => from.String());
        bool wantsOperations = call.Version >= 3 && call.Request.Bool();
        using IReadView? view = await call.Session.Keyspace.ReadAsync(ReadLevel.Linearizable, call.Session.Gone).ConfigureAwait(false);
        if (call.Version >= 1) { call.Answer.Int32(0); }
        call.Answer.List(names, (to, name) =>
        {
            bool isRefused = view is not null && !call.May(view, AclResource.Group, name);
            GroupState? group = view is null || isRefused ? null : GroupQueries.Find(view, name);
            bool isStable = group?.Phase == GroupPhase.Stable;
            call.WriteError(view is null ? StreamError.CoordinatorNotAvailable : isRefused ? StreamError.GroupAuthorizationFailed : StreamError.None);
            to.String(name);
            to.String(view is null || isRefused ? "" : PhaseOf(group));
            to.String(group?.ProtocolType ?? "");
            to.String(isStable ? group!.Protocol : "");
            to.List(group is null ? [] : GroupQueries.Members(view!, group.Number), (_, member) =>
            {
                to.String(member.Facts.Id);
                if (call.Version >= 4) { to.String(member.Facts.Instance); }
                to.String(member.Facts.ClientId);
                to.String(member.Facts.Host);
                to.Blob(isStable ? member.Facts.MetadataFor(group!.Protocol).Span : []);
                to.Blob(isStable ? member.Assignment : []);
            });
            if (call.Version < 3) { return; }
            to.Int32(wantsOperations && view is not null && !isRefused
                ? AuthorizedOperations.OfGroup(call, view, name) : AuthorizedOperations.Omitted);
        });
    }

    // Kafka's words.
    private static string PhaseOf(GroupState? group) => group?.Phase switch
    {
        null => "Dead",
        GroupPhase.Gathering or GroupPhase.Joining => "PreparingRebalance",
        GroupPhase.Syncing => "CompletingRebalance",
        GroupPhase.Stable => "Stable",
        _ => "Empty",
    };
}

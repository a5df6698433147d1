using System.Collections.Immutable;
using Quorate.Core;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Host;

/// <summary>
/// Tells the cluster, through its log, what this member is called and where clients and peers reach it; names and clients' URLs as etcd, each time it
/// starts, peers' if the settings have changed.
/// </summary>
internal static class MemberPublisher
{
    /// <summary>Tells it if the cluster does not know it yet. A founder also tells who the founders are, if nobody has.</summary>
    /// <param name="settings">Name and URLs.</param>
    /// <param name="founders">The members that the cluster began with; empty on one that joined.</param>
    /// <param name="node">The node.</param>
    /// <param name="view">A linearizable view.</param>
    /// <param name="stop">Gives it up.</param>
    /// <returns>True if the cluster knows it; false: try again with a new view.</returns>
    /// <exception cref="ClusterStartException">The directory is another member's.</exception>
    public static async ValueTask<bool> PublishAsync(
        ServerSettings settings, ImmutableArray<MemberRecord> founders, NodeRuntime node, IStoreReader view, CancellationToken stop)
    {
        if (Misplacement(settings, MemberQueries.All(view), node.Node) is { } misplacement) { throw new ClusterStartException(misplacement); }
        MemberRecord? self = MemberQueries.Find(view, node.Node);
        ImmutableArray<string> clientUrls = [.. settings.AdvertiseClientUrls.Select(u => u.Text)];
        bool lacksFounders = founders.Any(f => MemberQueries.Find(view, new NodeId(f.Id)) is null && !MemberQueries.IsRemoved(view, new NodeId(f.Id)));
        if (lacksFounders && !await IsAcceptedAsync(new KvCommand.MemberSeed(founders))) { return false; }
        return await PublishPeerUrlsAsync(settings, self, node, stop)
            && ((self is not null && self.Name == settings.Name && self.ClientUrls.SequenceEqual(clientUrls))
                || await IsAcceptedAsync(new KvCommand.MemberPublish(node.Node.Value, settings.Name, clientUrls)));

        async ValueTask<bool> IsAcceptedAsync(KvCommand command) =>
            await MemberCommands.ProposeAsync(node, command, stop) is KvReply.Member;
    }

    /// <summary>
    /// Why the directory must be another member's than the settings mean; null if nothing says so. A new name and a new address may be changes; but not if
    /// the settings name the directory's member beside this one, or if the address is another member's.
    /// </summary>
    internal static string? Misplacement(ServerSettings settings, IReadOnlyList<MemberRecord> members, NodeId node)
    {
        ImmutableArray<string> urls = SelfDescription.Of(settings).PeerUrls;
        MemberRecord? owner = members.FirstOrDefault(m => m.Id == node.Value);
        if (owner is null || owner.Name.Length == 0 || owner.Name == settings.Name || owner.PeerUrls.Intersect(urls).Any()) { return null; }
        bool isOthers = new[] { settings.Name, owner.Name }.All(name => settings.InitialCluster.Any(m => m.Name == name));
        return isOthers || members.Any(m => m.PeerUrls.Intersect(urls).Any())
            ? $"{settings.Written(SettingKeys.DataDir)} is {settings.DataDir}, the data directory of member "
                + $"{owner.Name} ({owner.Id:x}), but the other settings belong to {settings.Name}; use the data "
                + $"directory of {settings.Name}"
            : null;
    }

    private static async ValueTask<bool> PublishPeerUrlsAsync(ServerSettings settings, MemberRecord? self, NodeRuntime node, CancellationToken stop)
    {
        var own = SelfDescription.Of(settings);
        var told = SelfDescription.ReadTold(settings.DataDir);
        if (self is not null && own.IsNews(told, self, settings.Token))
        {
            var update = new KvCommand.MemberUpdate(self.Id, own.PeerUrls);
            KvReply? reply = await MemberCommands.ProposeAsync(node, update, stop);
            if (reply is KvReply.Refused { Refusal: KvRefusal.PeerUrlExists } && !self.PeerUrls.IsEmpty)
            {
                // Whoever had it has moved too, perhaps to where this one was: so that address is given up first.
                await MemberCommands.ProposeAsync(node, new KvCommand.MemberUpdate(self.Id, []), stop);
            }

            if (reply is not KvReply.Member) { return false; }
        }

        own.WriteTold(settings.DataDir, told);
        return true;
    }
}

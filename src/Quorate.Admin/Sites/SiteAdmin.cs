using System.Collections.Immutable;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Admin;

/// <summary>Places the sites of a new available keyspace, and changes them (keyspacepb.Keyspaces/Sites).</summary>
/// <param name="served">The keyspace that is called.</param>
/// <param name="records">The cluster's records.</param>
internal sealed class SiteAdmin(ServedKeyspace served, ClusterRecords records)
{
    private const int RegionReplicas = 3;

    private static readonly RpcError OneReplica = Invalid(
        "a site without a region has exactly one replica; use --regions for sites with several replicas");

    private static readonly RpcError BadRegions = Invalid(
        $"a keyspace has at most {KeyspaceSite.MaxCount} sites, and one in each region; a region's name has 1 to "
        + $"{KeyspaceRules.MaxNameLength} letters, digits, dots, dashes and underscores");

    private readonly INodeClient _node = served.Node;

    /// <summary>Why the sites of a keyspace cannot have this replication factor; null if they can.</summary>
    public static RpcError? AgainstReplicas(Keyspace keyspace, int replicas, PlacementReport report) =>
        !keyspace.HasRegions ? (replicas == 1 ? null : OneReplica)
        : replicas == 0 ? Invalid("a site stays in its region, so --replicas must be 1, 3, 5 or 7")
        : SitePlacer.Choose(report, keyspace.Sites.Select(static site => site.Region), replicas, [], mayShare: true)
            .FirstOrDefault(place => place.Members.Length < replicas) is { } small ? TooFewMembers(small, replicas)
        : null;

    /// <summary>Adds the sites to the command that creates a keyspace.</summary>
    /// <param name="create">The command. Its replication factor is meant for each site.</param>
    /// <param name="kind">The keyspace's kind.</param>
    /// <param name="asked">The sites that the operator asks for, or that a backup had.</param>
    /// <param name="stop">Gives up.</param>
    public async ValueTask<(KvCommand.KeyspaceCreate Create, RpcError? Error)> PlanAsync(
        KvCommand.KeyspaceCreate create, MachineKind kind, SiteSettings asked, CancellationToken stop)
    {
        bool hasRegions = asked.Regions.Count > 0;
        int count = hasRegions ? asked.Regions.Count : asked.Count;
        int replicas = create.Copies != 0 ? create.Copies : hasRegions ? RegionReplicas : 1;
        SiteQuorums quorums = With(new(hasRegions ? 1 : (count / 2) + 1, Read: 1), asked.Write, asked.Read);
        RpcError? error =
            !kind.AllowsSites ? Invalid($"{kind.Name} keyspaces cannot have sites; omit --sites and --regions")
            : _node.Level < FeatureLevel.AvailableKeyspaces
                ? RpcErrors.NotEverywhere("available keyspaces", FeatureLevel.AvailableKeyspaces, _node.MemberLevels)
            : create.Groups > 1 ? Invalid("a keyspace with sites cannot be sharded; omit --shards")
            : asked.Count != 0 && asked.Count != count ? Invalid("each region has one site; omit --sites")
            : count < (create.Restore is null ? KeyspaceSite.MinCount : 1) || count > KeyspaceSite.MaxCount
                ? Invalid($"a keyspace needs {KeyspaceSite.MinCount} to {KeyspaceSite.MaxCount} sites, not {count}")
            : hasRegions && (asked.Regions[0].Length == 0 || !KeyspaceRules.AreSiteRegions(asked.Regions)) ? BadRegions
            : !KeyspaceRules.IsNumberOfCopies(replicas) ? RpcErrors.KeyspaceCopies
            : !hasRegions && replicas != 1 ? OneReplica
            : AgainstQuorums(quorums, count, acceptsLoss: hasRegions || asked.AcceptWriteLoss);
        if (error is not null) { return (create, error); }
        IEnumerable<string> regions = hasRegions ? asked.Regions : Enumerable.Repeat("", count);
        bool mayShare = create.Restore is not null && _node.Level >= FeatureLevel.SiteQuorums;
        (ImmutableArray<SitePlacement> places, error) = await PlaceAsync(
            regions, replicas, keyspace: null, removed: default, mayShare, stop).ConfigureAwait(false);
        return (create with { Copies = 0, Sites = places, Quorums = quorums }, error);
    }

    /// <summary>Adds, removes or replaces a site, and changes W and R.</summary>
    public async ValueTask<RpcResult> Change(KeyspaceSitesRequest request, RpcCall call)
    {
        if (!served.IsDefault) { return RpcErrors.OnlyInDefaultKeyspace; }
        RpcError? error = await served.RequireRoot(call, allowedOnLearner: false).ConfigureAwait(false);
        if (error is not null) { return error; }
        if (await records.CatchUp(call).ConfigureAwait(false) is { } behind) { return behind; }
        if (_node.Keyspaces.Find(request.Name) is not { HasSites: true } keyspace)
        {
            return Unfit($"there is no keyspace {request.Name} with sites; 'quorate site list' shows all sites");
        }

        var change = new KvCommand.KeyspaceSites(
            keyspace.Shard, keyspace.SitesVersion, With(keyspace.Quorums, request.Write, request.Read))
        {
            Removed = new(request.Remove),
        };
        KeyspaceSite? removed = keyspace.SiteOf(change.Removed);
        string region = request.Region.Length > 0 ? request.Region : removed?.Region ?? "";
        List<string> after = [.. keyspace.Sites.Where(site => site != removed).Select(static site => site.Region)];
        if (request.Add) { after.Add(region); }
        bool acceptsLoss = keyspace.HasRegions || keyspace.Quorums.Write == 1 || request.AcceptWriteLoss;
        error = request.Remove != 0 && removed is null
                ? Unfit($"keyspace {keyspace.Name} has no site {request.Remove}; 'quorate site list' shows its sites")
            : removed is not null && keyspace.Sites.All(
                site => site == removed || site.IsCatchingUp || _node.HasLostAllHosts(site.Shard))
                    ? RpcErrors.LastFilledSite
            : request.Add && keyspace.HasRegions != (region.Length > 0) ? Invalid(keyspace.HasRegions
                ? $"keyspace {keyspace.Name} has a site in each of its regions; name the new one with --region"
                : $"keyspace {keyspace.Name} has no regions; omit --region")
            : !KeyspaceRules.AreSiteRegions(after) ? BadRegions
            : AgainstQuorums(change.Quorums, after.Count, acceptsLoss);
        if (error is null && request.Add)
        {
            int replicas = Math.Max(1, _node.ReplicationFactorOf(keyspace.Sites[0].Shard));
            (ImmutableArray<SitePlacement> places, error) = await PlaceAsync(
                [region], replicas, keyspace, change.Removed, mayShare: false, call.Stop).ConfigureAwait(false);
            if (error is not null && removed?.Region == region && change.Quorums == keyspace.Quorums
                && !_node.HasLostAllHosts(removed.Shard))
            {
                return await ReplaceInPlaceAsync(keyspace, removed).ConfigureAwait(false);
            }

            change = change with { Added = places.FirstOrDefault() };
        }

        return error is not null ? error : await records.Propose(change, call).ConfigureAwait(false);
    }

    private static SiteQuorums With(SiteQuorums usual, int write, int read) =>
        new(write == 0 ? usual.Write : write, read == 0 ? usual.Read : read);

    private static RpcError? AgainstQuorums(SiteQuorums quorums, int sites, bool acceptsLoss) =>
        !quorums.AreValidFor(sites) ? Invalid(
            $"--write would be {quorums.Write} and --read {quorums.Read}, but both must be from 1 to {sites}, the "
            + "number of sites; give other values")
        : quorums.Write == 1 && !acceptsLoss ? Invalid(
            "with --write 1, the loss of one disk can lose acknowledged writes; add --accept-write-loss to allow that")
        : null;

    private static RpcError TooFewMembers(SitePlacement place, int replicas) => Unfit(place.Region.Length == 0
        ? "each site needs a reachable member of its own, and there are too few; start or add members first"
        : $"the site in region {place.Region} needs {replicas} reachable members whose --zone is {place.Region} or "
            + $"starts with {place.Region}/, but there are {place.Members.Length}; start or add members there, or "
            + "lower --replicas");

    private static RpcError Invalid(string reason) => new(GrpcStatus.InvalidArgument, reason);

    private static RpcError Unfit(string reason) => new(GrpcStatus.FailedPrecondition, reason);

    // No other members are free. The new site waits for the old one's members, or for the members that replace them.
    private async ValueTask<RpcResult> ReplaceInPlaceAsync(Keyspace keyspace, KeyspaceSite site)
    {
        Term term = served.BeginProposal();
        RequestOutcome outcome = await _node.ReplaceSiteAsync(site.Shard).ConfigureAwait(false);
        if (served.FailureOf(outcome, term) is { } error) { return error; }

        // This call goes through the node's loop, so its map has the entry.
        if (await _node.PlacementsAsync().ConfigureAwait(false) is not { } report)
        {
            return RpcErrors.Of(RequestOutcome.Unknown);
        }

        if (report.Keyspaces.Find(keyspace.Shard) is not { } after || after.SiteOf(site.Shard) is not null)
        {
            return RpcErrors.SitesChanged;
        }

        return RpcResult.Of(new KeyspaceResponse
        {
            Header = served.ClusterHeader(),
            Shard = after.Sites.Max(static one => one.Shard.Value),
        });
    }

    private async ValueTask<(ImmutableArray<SitePlacement> Places, RpcError? Error)> PlaceAsync(
        IEnumerable<string> regions, int replicas, Keyspace? keyspace, ShardId removed, bool mayShare,
        CancellationToken stop)
    {
        if (await ClusterSetUp.ZonesAsync(_node, stop).ConfigureAwait(false) is not { } report)
        {
            return ([], RpcErrors.ClusterRecordsMove);
        }

        report = report with
        {
            Nodes = [.. report.Nodes.Select(
                one => one with { UnreachableMilliseconds = _node.IsConnectedTo(one.Node) ? 0 : 1 })],
        };

        // An additional site needs the keyspace's label. A replacement restores redundancy, and only prefers it.
        string label = keyspace is null ? "" : report.Table.LabelOf(keyspace);
        string required = removed == default ? label : "";
        ImmutableArray<SitePlacement> places = SitePlacer.Choose(
            report.WithLabel(required), regions, replicas,
            keyspace is null ? [] : report.Table.MembersOfOtherSites(keyspace, removed), mayShare, label);
        SitePlacement? small = places.FirstOrDefault(place => place.Members.Length < replicas);
        return (places, small is null ? null : required.Length == 0 ? TooFewMembers(small, replicas) : Unfit(
            $"keyspace {keyspace!.Name} is tied to the label {label}, and too few reachable members with it are free "
            + $"for another site; start more members with --labels {label}"));
    }
}

using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Node.Files;
using Quorate.Node.Logging;
using Quorate.Node.Peers;
using Quorate.Replication;
using Quorate.Settings;

namespace Quorate.Host;

/// <summary>
/// Decides whether a server may run as the member that its data directory names. It runs before the node opens, so a
/// clone or an outdated copy never votes, acknowledges a write or serves a client.
/// </summary>
/// <param name="settings">The server's settings.</param>
/// <param name="start">The member that the directory names.</param>
/// <param name="runs">The directory's record of runs.</param>
/// <param name="streams">As for links between members.</param>
internal sealed class DirectoryCheck(
    ServerSettings settings, ClusterStart start, RunBook runs, PeerStreamFactory streams)
{
    /// <summary>How <see cref="TakeoverDoubt"/> begins. Commands find it by this among a member's errors.</summary>
    public const string TakeoverDoubtStart = "this member does not serve, because a standby member does not answer";

    // Holds the reason for which a running member stopped itself.
    private const string DoubtFile = "in-doubt";

    private const string ForgottenWrites =
        "this data directory is an outdated copy, and another member is down. That member may be the only one that "
        + "holds some acknowledged writes, which would be lost if this copy voted. Start that member first";

    /// <summary>The highest run number that a peer has on record for this member.</summary>
    public ulong NewestRun { get; private set; }

    /// <summary>True if the operator has overruled a doubt for this start.</summary>
    public bool IsConfirmed { get; private set; }

    /// <summary>True if the operator has confirmed the <see cref="TakeoverDoubt"/> of the previous run.</summary>
    public bool IsTakeoverRuledOut { get; private set; }

    /// <summary>Says that the member waits for the standby members, and what to do.</summary>
    public string TakeoverDoubt =>
        $"{TakeoverDoubtStart} and the standby region may have taken "
        + "over. Start all standby members, or restore the network to them. If you are sure that 'quorate recover' has "
        + $"not run there, restart this member with --{SettingKeys.ConfirmIdentity.Flag} {TakeoverCode}";

    /// <summary>Where this server runs: what its settings say, or else the address of this machine.</summary>
    public ImmutableArray<string> OwnUrls { get; } = SelfDescription.Of(settings).PeerUrls is { IsEmpty: false } given
        ? given
        : [.. settings.AdvertisePeerUrls.Select(static url => url.Text)];

    /// <summary>The members that this one had given up when it started.</summary>
    public ImmutableSortedSet<NodeId> GivenUpMembers { get; private set; } = [];

    private string DoubtPath => Path.Combine(settings.DataDir, DoubtFile);

    // It depends on the last run, so it is valid for the next start only.
    private string TakeoverCode => CodeOf($"takeover {start.Node.Value:x} {runs.Own.Number:x} {runs.Own.Token:x}");

    /// <summary>Says that a recovery has given up a member, and what to do.</summary>
    public static string GivenUp(NodeId member) =>
        $"member {member.Value:x} was given up in a recovery from quorum loss, and the cluster has continued without "
        + "it, so this data directory can never be used again. To save its data, run 'quorate backup export'. To add "
        + "this server to the cluster, start it with an empty data directory and --join";

    /// <summary>True if the member of this directory has ever exchanged a message with another member.</summary>
    public static bool HasMetPeers(string dataDirectory) => File.Exists(Path.Combine(dataDirectory, "peers"));

    /// <summary>Why an earlier run has barred the directory from starting; null if none has.</summary>
    public static string? RecordedObjection(RealFileSystem files) =>
        NodeCore.DeclaredLostBy(files) is not null && NodeCore.OwnerOf(files) is { } owner ? GivenUp(owner.Node)
        : files.Exists(DoubtFile) ? WithAdvice(File.ReadAllText(Path.Combine(files.Root, DoubtFile)))
        : null;

    /// <summary>Checks the directory. Blocks for about a second if an address does not answer.</summary>
    /// <exception cref="ClusterStartException">The server must not run as this member.</exception>
    public void Run(IFileSystem files, INodeLog log)
    {
        if (NodeCore.DeclaredLostBy(files) is not null) { throw new ClusterStartException(GivenUp(start.Node)); }
        GivenUpMembers = NodeCore.ReadLostMembers(files);
        var told = SelfDescription.ReadTold(settings.DataDir);
        string[] formerUrls = [.. runs.Own.PeerUrls.Union(told?.PeerUrls ?? [])];
        (string Url, RunAnswer Answer)[] answers = AskAll(formerUrls);
        RefuseIfGivenUp(files, answers.Select(static one => one.Answer));
        RefuseIfOtherSideRuns(files);
        IsTakeoverRuledOut = settings.ConfirmIdentity == TakeoverCode;
        bool hasPeers = HasMetPeers(settings.DataDir);
        string? twin =
            answers.Where(one => one.Answer.Node == start.Node).Select(one => Twin(one.Url)).FirstOrDefault();
        if (twin is not null && hasPeers) { throw new ClusterStartException(twin); }

        RunAnswer? newest = answers.Select(static one => one.Answer).Where(answer => answer.Node != start.Node)
            .MaxBy(static answer => (answer.OfAsker.Number, answer.UnreplicatedKeyspace.Length));
        NewestRun = newest?.OfAsker.Number ?? 0;
        bool expectsPeers = hasPeers || !settings.Join.IsEmpty;
        string? renamed = expectsPeers && told is not null && told.Name != settings.Name
            && !formerUrls.Intersect(OwnUrls).Any() ? Renamed(told.Name) : null;
        string? recorded = File.Exists(DoubtPath) ? File.ReadAllText(DoubtPath) : null;
        bool isOutdated = newest is not null && newest.OfAsker.Supersedes(runs.Own);
        string? forgotten = isOutdated && IsAnyPeerAbsent(answers) ? ForgottenWrites : null;
        if ((recorded ?? twin ?? newest?.Doubt(runs.Own, OwnUrls) ?? renamed ?? forgotten) is { } doubt)
        {
            DemandConfirmation(doubt);
            log.Write(LogSeverity.Warning, "identity-confirmed", new LogField("overruled", doubt));
        }
        else if (isOutdated)
        {
            const string Message = "the data directory is an older copy; the other members bring it up to date";
            log.Write(LogSeverity.Warning, "outdated-directory", new LogField("message", Message));
        }
    }

    /// <summary>Asks all members on record at once. Blocks for about a second if an address does not answer.</summary>
    public IEnumerable<RunAnswer> AskMembers() => AskAll([]).Select(static one => one.Answer);

    /// <summary>Records a doubt that arose while the member ran, so that it does not start again by itself.</summary>
    /// <returns>The message for the operator.</returns>
    public string Record(string doubt)
    {
        try
        {
            File.WriteAllText(DoubtPath, doubt);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return doubt; // The next run finds the same doubt again.
        }

        return WithAdvice(doubt);
    }

    // The code depends on the doubt, so a setting that is left in place, or cloned, confirms no later doubt.
    private static string CodeOf(string doubt) => $"{Crc32C.Compute(Encoding.UTF8.GetBytes(doubt)):x8}";

    private static string WithAdvice(string doubt) =>
        $"{doubt}. If this directory is to be the member nevertheless, start it once with "
        + $"--{SettingKeys.ConfirmIdentity.Flag} {CodeOf(doubt)}";

    private void RefuseIfGivenUp(IFileSystem files, IEnumerable<RunAnswer> answers)
    {
        RunAnswer? survivor = answers.FirstOrDefault(answer =>
            answer.GivenUp.Contains(start.Node) && !GivenUpMembers.Contains(answer.Node));
        if (survivor is null) { return; }
        NodeCore.RecordDeclaredLost(files, survivor.Node);
        throw new ClusterStartException(GivenUp(start.Node));
    }

    // GivenUpWatch might stop the side that is in use. Nothing is recorded, because that side may be the outdated one.
    private void RefuseIfOtherSideRuns(IFileSystem files)
    {
        string[] urls = [.. new KnownMembers(files).All.Where(one => GivenUpMembers.Contains(one.Id))
            .SelectMany(static one => one.PeerUrls.Split(' ')).Distinct()];
        string? url = Ask(urls).FirstOrDefault(one => one.Answer.GivenUp.Contains(start.Node)).Url;
        if (url is null) { return; }
        throw new ClusterStartException(
            $"member {start.Node.Value:x} was given up by the member that runs at {url}. Both sides have run 'quorate "
            + "recover', and only one may serve. To join the running side, start this server with an empty data "
            + "directory and --join. To continue with this member's data instead, stop all members of the other side "
            + "for good, and start this one again");
    }

    private void DemandConfirmation(string doubt)
    {
        if (settings.ConfirmIdentity != CodeOf(doubt)) { throw new ClusterStartException(WithAdvice(doubt)); }
        File.Delete(DoubtPath);
        IsConfirmed = true;
    }

    private bool IsAnyPeerAbsent((string Url, RunAnswer Answer)[] answers) =>
        runs.Peers.Except(answers.Select(static one => one.Answer.Node)).Any();

    private string Twin(string url) =>
        $"{settings.DataDir} is a copy of the data directory of member {start.Node.Value:x}, which is running at "
        + $"{url}. To add a new member, start it with an empty data directory and --join. To move the member, stop "
        + "it first and then copy its directory";

    private string Renamed(string name) =>
        $"{settings.DataDir} is the data directory of member {name} ({start.Node.Value:x}), but this server has "
        + $"another name ({settings.Name}) and other peer URLs ({string.Join(',', OwnUrls)}), as a clone would. To add "
        + "a new member, start it with an empty data directory and --join";

    // Before this server listens, whichever server answers as this member is another process.
    private (string Url, RunAnswer Answer)[] AskAll(IEnumerable<string> formerUrls)
    {
        IEnumerable<string> listed = settings.InitialCluster.Where(member => member.Name != settings.Name)
            .Select(static member => member.PeerUrl.Text);
        return Ask([.. formerUrls.Union(runs.PeerUrls).Union(listed)]);
    }

    private (string Url, RunAnswer Answer)[] Ask(string[] urls)
    {
        var question = new RunQuestion(start.Cluster, start.Node, NodeId.None, runs.Own);
        var answers = new RunAnswer?[urls.Length];
        Parallel.For(0, urls.Length, i =>
        {
            if (ServerUrl.TryParse(urls[i], out ServerUrl? url) is not null) { return; }
            question.TryAsk(streams, new(NodeId.None, url!.Host, url.Port, url.IsTls), out answers[i]);
        });
        return [.. urls.Zip(answers).Where(one => one.Second?.Cluster == start.Cluster)!];
    }
}

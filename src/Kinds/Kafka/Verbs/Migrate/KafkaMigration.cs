using System.Diagnostics;
using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>The steps of a migration. All of its state is in the destination, so another run continues it.</summary>
/// <param name="sides">The two clusters.</param>
/// <param name="isWanted">True for the names of the topics to copy.</param>
internal sealed class KafkaMigration(MigrationSides sides, Func<string, bool> isWanted)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SettingsInterval = TimeSpan.FromMinutes(1);

    private readonly TopicCopy _topics = new(sides);
    private readonly RecordCopy _records = new(sides);
    private Dictionary<string, int> _copied = []; // The number of partitions of each topic.

    /// <summary>True to accept a source that may hide topics or groups from its user.</summary>
    public bool AcceptsHidden { get; init; }

    /// <summary>Copies the schema registry. It is null if the user has named none.</summary>
    public RegistryCopy? Registry { get; init; }

    private GroupCopy Groups => field ??= new(sides, _records.Positions.ContainsKey);

    /// <summary>Fails unless both sides answer, are different clusters, and there is something to copy.</summary>
    public async Task CheckAsync(CancellationToken stop)
    {
        await sides.Source.RefreshAsync(stop);
        if (!AcceptsHidden && !await sides.Source.ShowsAllAsync(stop))
        {
            throw new CliException(
                ExitCode.Precondition,
                "the user of --from may not describe all topics and groups, so the source may hide some. Nothing was "
                + "copied. Grant Describe on the topic '*' and the group '*', or add --visible-only.");
        }

        var request = new MetadataRequest { Topics = [], AllowsTopicCreation = false };
        if (sides.Source.Id == await sides.Destination.AskAsync(request, 4, static found => found.ClusterId, stop))
        {
            throw new CliException(ExitCode.Usage, "--from and --to name the same cluster.");
        }

        if (!sides.Source.Topics.Keys.Any(isWanted))
        {
            throw new CliException(
                ExitCode.Precondition, "the source has no topic to copy. Check --topics and the user's ACLs.");
        }

        if (Registry is not null) { await Registry.CheckAsync(sides.Source.Id, stop); }

        // Another server would accept the topics, and fail only at their records. This request names no topic.
        try
        {
            StreamError error =
                await sides.Destination.AskAsync(new ImportRecordsRequest(), 0, static found => found.Error, stop);
            if (error != StreamError.UnsupportedVersion) { return; }
        }
        catch (CliException e) when (e.InnerException is EndOfStreamException)
        {
            // Brokers close the connection after a request that they do not know.
        }

        throw new CliException(
            ExitCode.Precondition, "--to cannot import records. It must be Quorate, with all members upgraded.");
    }

    /// <summary>Copies the topics, records and committed offsets that the source has now.</summary>
    public async Task CopyAsync(CancellationToken stop)
    {
        await CopySchemasAsync(stop);
        await CopyTopicsAsync(updatesAll: true, stop);
        await _records.CatchUpAsync(stop);
        await Groups.CopyAsync(stop);
    }

    /// <summary>Copies changes until the switch, which interrupts no request, and then copies the rest.</summary>
    public async Task FollowAsync(CancellationToken switching)
    {
        sides.Log("following the source. To switch, stop its producers and consumers, and then press Ctrl+C.");
        var sinceSettings = Stopwatch.StartNew();
        while (!switching.IsCancellationRequested)
        {
            bool updatesAll = sinceSettings.Elapsed > SettingsInterval;
            await CopyTopicsAsync(updatesAll, CancellationToken.None);
            if (updatesAll)
            {
                await CopySchemasAsync(CancellationToken.None);
                sinceSettings.Restart();
            }

            await _records.CatchUpAsync(CancellationToken.None);
            await Task.Delay(PollInterval, switching).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await CopyAsync(CancellationToken.None);
    }

    /// <summary>Reads all records and committed offsets of both sides, and compares them.</summary>
    public async Task<MigrationReport> CompareAsync(CancellationToken stop)
    {
        // The last records may name schemas that were registered after the registry was read.
        await CopySchemasAsync(stop);
        sides.Log("comparing both sides");
        var report = new MigrationReport { Topics = _copied.Count, Schemas = Registry?.Count };
        UnlistedSchemas? unlisted = Registry is null ? null : new(Registry.Ids);
        report.Differences.AddRange(Registry?.Differences ?? []);
        foreach (StreamPartition partition in _records.Positions.Keys.Order(StreamPartition.Order))
        {
            bool isCompacted = _topics.Compacted.Contains(partition.Topic);
            await PartitionCheck.CompareAsync(sides, partition, isCompacted, report, unlisted, stop);
        }

        if (unlisted is not null)
        {
            report.Differences.AddRange(await unlisted.FindAsync(id => Registry!.SourceHasAsync(id, stop)));
        }

        await Groups.CompareAsync(report, stop);
        report.Differences.AddRange((await WantedAsync(stop)).Except(_copied)
            .Select(static topic => $"topic {topic.Key}: the source has created or extended it since the copy."));
        sides.Log("Users and ACLs are not copied.");
        if (Registry is null) { sides.Log("Schemas are copied only with --from-registry and --to-registry."); }
        return report;
    }

    private static IEnumerable<StreamPartition> PartitionsOf(string topic, int count) =>
        Enumerable.Range(0, count).Select(number => new StreamPartition(topic, number));

    private Task CopySchemasAsync(CancellationToken stop) => Registry?.CopyAsync(stop) ?? Task.CompletedTask;

    private async Task<Dictionary<string, int>> WantedAsync(CancellationToken stop)
    {
        await sides.Source.RefreshAsync(stop);
        return sides.Source.Topics.Where(topic => isWanted(topic.Key)).ToDictionary();
    }

    private async Task CopyTopicsAsync(bool updatesAll, CancellationToken stop)
    {
        Dictionary<string, int> wanted = await WantedAsync(stop);
        List<KeyValuePair<string, int>> changed = [.. updatesAll ? wanted : wanted.Except(_copied)];
        Dictionary<string, int> existing = changed.Count == 0 ? [] : (await sides.Destination.TopicsAsync(stop))
            .ToDictionary(static topic => topic.Name, static topic => topic.Leaders.Length);

        // Nothing is changed before all topics have passed.
        foreach ((string topic, int count) in changed)
        {
            await AdoptAsync(topic, count, existing.GetValueOrDefault(topic), stop);
        }

        foreach ((string topic, int count) in changed)
        {
            bool exists = await _topics.CopyAsync(topic, count, existing.GetValueOrDefault(topic), stop);
            if (!exists) { wanted.Remove(topic); }
        }

        foreach (string topic in _copied.Keys.Except(wanted.Keys))
        {
            sides.Log($"topic {topic} was deleted in the source; the destination keeps its copy");
        }

        foreach (StreamPartition partition in _records.Positions.Keys.Where(one => !wanted.ContainsKey(one.Topic)))
        {
            _records.Positions.Remove(partition);
        }

        _copied = wanted;
    }

    // Finds the offsets at which the copy of a topic continues.
    private async Task AdoptAsync(string topic, int count, int existing, CancellationToken stop)
    {
        string? problem = !TopicNames.IsFree(topic) ? "has a name that Quorate reserves"
            : existing > count ? "has more partitions in the destination than in the source" : null;
        if (problem is not null)
        {
            throw new CliException(
                ExitCode.Precondition, $"topic {TerminalText.Clean(topic)} {problem}. Leave it out with --topics.");
        }

        StreamPartition[] added = [.. PartitionsOf(topic, count).Where(one => !_records.Positions.ContainsKey(one))];
        StreamPartition[] present = Array.FindAll(added, partition => partition.Number < existing);
        Dictionary<StreamPartition, OffsetRange> copies =
            present.Length == 0 ? [] : await OffsetRange.ReadAsync(sides.Destination, present, stop);
        foreach (StreamPartition partition in added)
        {
            OffsetRange copy = _records.Positions[partition] = copies.GetValueOrDefault(partition);
            if (copy.End > 0) { await PartitionCheck.DemandCopyAsync(sides, partition, stop); }
        }
    }
}

using Quorate.Cli;
using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>Gives the topics of the destination the partitions and settings that they have in the source.</summary>
internal sealed class TopicCopy(MigrationSides sides)
{
    private const int MaxAttempts = 5;

    private readonly HashSet<string> _warnings = [];

    /// <summary>The topics that were compacted at some time during the migration.</summary>
    public HashSet<string> Compacted { get; } = [];

    /// <summary>
    /// Chooses the settings to copy. They include the source's broker defaults that have an effect, because a default
    /// retention that is shorter in the destination would delete records.
    /// </summary>
    public static List<StreamSetting> Portable(string topic, IEnumerable<StreamSetting> all, Action<string> warn)
    {
        var portable = new List<StreamSetting>();
        foreach (StreamSetting setting in all)
        {
            Setting? known = TopicSettings.All.GetValueOrDefault(setting.Name);
            bool hasEffect = known is { HasEffect: true };
            if (setting.IsDefault && !hasEffect) { continue; }
            string subject = $"topic {topic}: {setting.Name}={setting.Value}";
            if (known is not null && known.Objection(setting.Value) is null) { portable.Add(setting); }
            else if (!hasEffect) { warn($"{subject} is not supported, and is left out"); }
            else if (setting.Name == "max.message.bytes")
            {
                warn($"{subject} is lowered to {TopicSettings.MaxBatchBytes}");
                portable.Add(setting with { Value = $"{TopicSettings.MaxBatchBytes}" });
            }
            else
            {
                throw new CliException(
                    ExitCode.Precondition,
                    $"{TerminalText.Clean(subject)} is not supported. Change it, or use --topics to leave it out.");
            }
        }

        return portable;
    }

    /// <summary>Creates or updates a topic. Returns false if the source has deleted it.</summary>
    /// <param name="topic">Its name.</param>
    /// <param name="partitions">The number of its partitions in the source.</param>
    /// <param name="existing">The number of its partitions in the destination; 0 if it is not there.</param>
    /// <param name="stop">Cancels the requests.</param>
    public async Task<bool> CopyAsync(string topic, int partitions, int existing, CancellationToken stop)
    {
        if (await sides.Source.SettingsAsync(topic, stop) is not { } all) { return false; }
        List<StreamSetting> wanted = Portable(topic, all, Warn);
        string policy = wanted.Find(static setting => setting.Name == "cleanup.policy")?.Value ?? "";
        if (Setting.ElementsOf(policy).Contains("compact")) { Compacted.Add(topic); }
        if (existing == 0) { await CreateAsync(topic, partitions, stop); }
        else if (existing < partitions) { await sides.Destination.GrowTopicAsync(topic, partitions, stop); }

        // What the source sets for the topic must not depend on the destination's defaults.
        List<StreamSetting> present = await sides.Destination.SettingsAsync(topic, stop);
        wanted.RemoveAll(one => present.Contains(one) || present.Contains(one with { IsDefault = false }));
        if (wanted.Count > 0) { await sides.Destination.ChangeSettingsAsync(topic, wanted, stop); }
        return true;
    }

    private async Task CreateAsync(string topic, int partitions, CancellationToken stop)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await sides.Destination.CreateTopicAsync(topic, partitions, [], stop);
                return;
            }
            catch (StreamException e) when (e.Error == StreamError.TopicAlreadyExists && attempt > 1)
            {
                return;
            }
            catch (Exception e) when (attempt < MaxAttempts && e is CliException { Code: ExitCode.OutcomeUnknown }
                or StreamException { Error: StreamError.RequestTimedOut })
            {
                sides.Log($"topic {topic}: the creation was not confirmed; trying again");
            }
        }
    }

    private void Warn(string warning)
    {
        if (_warnings.Add(warning)) { sides.Log(warning); }
    }
}

using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Topics;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>A Kafka setting takes effect, or is refused, or is listed in the manual as having no effect.</summary>
public sealed class SettingsGuideTests
{
    [Fact]
    public void The_guide_lists_every_setting_under_the_right_heading()
    {
        Assert.Equal(Names(TopicSettings.All.Values, each => each.HasEffect),
            Listed("Topic settings that take effect"));
        Assert.Equal(Names(TopicSettings.All.Values, each => !each.HasEffect), Listed("Topic settings without effect"));
        Assert.Equal(Names(BrokerSettings.All.Values, each => !each.IsFixed),
            Listed("Broker settings that take effect"));
        Assert.Equal(Names(BrokerSettings.All.Values, each => each.IsFixed),
            Listed("Broker settings that are read-only"));
    }

    // A new setting that nothing reads fails here, unless it is declared to have no effect.
    [Fact]
    public void Exactly_the_topic_settings_with_an_effect_are_read_by_the_state_machine()
    {
        string folder = Path.Combine(Repository.Root, "src", "Kinds", "Kafka", "Machine");
        string code = string.Concat(Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
            .Where(static file => Path.GetFileName(file) != "TopicSettings.cs").Select(File.ReadAllText));
        Assert.Equal(
            Names(TopicSettings.All.Values, static each => each.HasEffect),
            Names(TopicSettings.All.Values, each => code.Contains($", \"{each.Name}\")", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("max.message.bytes", "16646144", StreamError.None)]
    [InlineData("max.message.bytes", "50000000", StreamError.InvalidConfig)]
    [InlineData("message.format.version", "3.0-IV1", StreamError.None)]
    [InlineData("local.retention.ms", "-2", StreamError.None)]
    [InlineData("local.retention.bytes", "-2", StreamError.None)]
    [InlineData("remote.log.copy.disable", "false", StreamError.None)]
    [InlineData("cleanup.policy", "", StreamError.None)]
    [InlineData("remote.storage.enable", "false", StreamError.None)]
    [InlineData("remote.storage.enable", "true", StreamError.InvalidConfig)]
    [InlineData("message.timestamp.difference.max.ms", "1000", StreamError.InvalidConfig)]
    public async Task A_value_that_cannot_be_honored_is_refused(string name, string value, StreamError expected)
    {
        using var door = new KafkaDoor();
        Assert.Equal(expected, await door.Connect().CreateTopicAsync("t", (name, value)));
    }

    [Fact]
    public void The_largest_batch_fits_into_a_request()
    {
        var options = new KafkaServerOptions { Node = null!, Ports = [], PlaceOf = null!, Log = null! };
        Assert.InRange(options.MostRequestBytes - TopicSettings.MaxBatchBytes, 1024, int.MaxValue);
    }

    private static IEnumerable<string> Names(IEnumerable<Setting> all, Func<Setting, bool> isWanted) =>
        all.Where(isWanted).Select(static setting => setting.Name);

    // The names in the first column of the table under a heading.
    private static IEnumerable<string> Listed(string heading) =>
        File.ReadLines(Path.Combine(Repository.Root, "docs", "protocols", "kafka-reference.md"))
            .SkipWhile(line => line != $"### {heading}").Skip(1).TakeWhile(static line => !line.StartsWith('#'))
            .Where(static line => line.StartsWith("| `", StringComparison.Ordinal))
            .SelectMany(static line => line.Split('|')[1].Split(',')).Select(static name => name.Trim(' ', '`'))
            .Order(StringComparer.Ordinal);
}

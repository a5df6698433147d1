using Quorate.Kafka.Door.Client;
using Quorate.Kafka.Machine.Records;
using Quorate.Kafka.Verbs.Migrate;
using Xunit;

namespace Quorate.Cli.Tests.Kafka;

/// <summary>What <c>migrate from-kafka</c> decides without a server.</summary>
public sealed class KafkaMigrationTests
{
    // A record is its offset, its key and its value. A tombstone has no value.
    [Theory]
    [InlineData("0ax 2by", "0ax 2by", false, null, null)]
    [InlineData("0ax 2by", "0ax 2bz", true, 2L, null)]
    [InlineData("0ax", "0a", true, 0L, null)]
    [InlineData("0ax 1ay", "1ay", false, null, 0L)]
    [InlineData("0ax 2ay 3by", "1bx 2ay 3by", true, null, null)]
    [InlineData("0ax 1a 2by", "2by", true, null, null)]
    [InlineData("0ax 1by", "1by", true, null, 0L)]
    [InlineData("1a 2by", "0ax 2by", true, null, 0L)]
    [InlineData("0ax 1ay", "0ax", true, null, 1L)]
    public async Task Only_compaction_excuses_a_missing_record(
        string source, string destination, bool isCompacted, long? conflict, long? missing)
    {
        RecordComparison found = await RecordComparison.RunAsync(Records(source), Records(destination), isCompacted);
        Assert.Equal((conflict, missing), (found.Conflict, found.Missing));
    }

    [Fact]
    public async Task Timestamps_and_headers_are_compared()
    {
        IAsyncEnumerable<StreamRecord> plain = Records("0ax");
        Assert.Equal(0, (await RecordComparison.RunAsync(plain, plain.Select(Later), false)).Conflict);
        Assert.Equal(0, (await RecordComparison.RunAsync(plain, plain.Select(Headed), false)).Conflict);

        static StreamRecord Later(StreamRecord record) => record with { Time = 1 };

        static StreamRecord Headed(StreamRecord record) => record with { Headers = [("h", null)] };
    }

    [Fact]
    public async Task A_schema_that_the_source_hides_is_a_difference_and_binary_keys_cause_few_questions()
    {
        var unlisted = new UnlistedSchemas(new HashSet<int> { 1 });
        IAsyncEnumerable<StreamRecord> records = AsyncEnumerable.Range(0, 200).Select(static i =>
            new StreamRecord(new byte[] { 0, 0, 0, 1, (byte)i }, new byte[] { 0, 0, 0, 0, (byte)(1 + (i / 199)) }));
        await RecordComparison.RunAsync(records, records, false, record => unlisted.Note("t", record));
        int questions = 0;
        List<string> found = await unlisted.FindAsync(id => Task.FromResult(++questions > 0 && id < 256));
        Assert.StartsWith("schema 2: records of topic t", Assert.Single(found), StringComparison.Ordinal);
        Assert.Equal(33, questions);
    }

    [Fact]
    public void Broker_defaults_with_an_effect_are_copied_and_unsupported_overrides_are_reported()
    {
        StreamSetting[] all =
        [
            new("retention.ms", "-1", IsDefault: true), new("segment.ms", "5", IsDefault: true),
            new("local.retention.ms", "-2", IsDefault: true), new("remote.storage.enable", "true", IsDefault: false),
            new("max.message.bytes", "50000000", IsDefault: false),
        ];
        var warnings = new List<string>();
        Assert.Equal([all[0], all[4] with { Value = "16646144" }], TopicCopy.Portable("t", all, warnings.Add));
        Assert.Equal(2, warnings.Count);
        Assert.Throws<CliException>(() => TopicCopy.Portable("t", [new("cleanup.policy", "x", false)], warnings.Add));
    }

    private static IAsyncEnumerable<StreamRecord> Records(string text) => text.Split(' ').Select(static word =>
    {
        var tombstone = new StreamRecord(new[] { (byte)word[1] }, null) { Offset = word[0] - '0' };
        return word.Length == 2 ? tombstone : tombstone with { Value = new[] { (byte)word[2] } };
    }).ToAsyncEnumerable();
}

using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Messages;
using Quorate.Kafka.Door.Wire;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>The descriptions of all messages, in all versions.</summary>
public sealed class MessageTests
{
    private static readonly Guid SomeId = new("00010203-0405-0607-0809-0a0b0c0d0e0f");

    [Fact]
    public void Every_api_has_a_description() =>
        Assert.Empty(KafkaApi.All.Except(KafkaMessages.All.Select(static each => each.Api)));

    [Theory]
    [InlineData(1, "00000001 000174")]
    [InlineData(8, "00000001 000174 01 00 00")]
    [InlineData(9, "02 0274 00 01 00 00 00")]
    [InlineData(12, "02 000102030405060708090A0B0C0D0E0F 0274 00 01 00 00")]
    public void One_description_gives_the_layout_of_each_version(short version, string expected) => Assert.Equal(
        Hex(expected),
        KafkaMessages.Encode(
            new MetadataRequest { Topics = [new() { Name = "t", Id = SomeId }] }, KafkaApi.Find(3)!, version));

    [Fact]
    public void Unknown_tags_are_skipped()
    {
        var reader = new WireReader(Hex("02 0274 01 07 02FFFF 00 00 01 02 00 00 8001 01FF")) { IsFlexible = true };
        MetadataRequest request = reader.Message<MetadataRequest>(9);
        Assert.Equal(("t", true, 0), (request.Topics![0].Name, request.IncludesTopicOperations, reader.Remaining));
    }

    [Theory]
    [InlineData(32_768, 0x61)]
    [InlineData(11_000, 0xFF)]
    public void A_string_that_no_classic_response_could_hold_is_refused(int length, byte filler)
    {
        var writer = new WireWriter { IsFlexible = true };
        writer.Blob([.. Enumerable.Repeat(filler, length)]);
        var reader = new WireReader(writer.Bytes.WrittenMemory) { IsFlexible = true };
        Assert.Throws<MalformedRequestException>(reader.String);
    }

    [Fact]
    public async Task A_request_with_too_many_elements_closes_its_connection()
    {
        using var door = new KafkaDoor();
        var request = new ListTransactionsRequest { States = LazyList.Of(500_001, static _ => "") };
        Assert.Null(await door.Connect().CallAsync(66, 0, to => to.Message(request, 0), isFlexible: true));
    }

    [Fact]
    public void Random_messages_survive_a_round_trip_and_truncated_ones_are_refused()
    {
        var random = new Prng(1);
        foreach ((KafkaApi api, short version, Type request, Type response) in Versions())
        {
            foreach (Type type in new[] { request, response, request, response })
            {
                byte[] bytes = KafkaMessages.Encode(KafkaMessages.Random(type, random, SomeId), api, version);
                Assert.Equal(bytes, KafkaMessages.Encode(Decode(bytes), api, version));
                if (bytes.Length == 0) { continue; }
                Assert.Throws<MalformedRequestException>(() => Decode(bytes[..random.Below(bytes.Length)]));

                IMessage Decode(byte[] from) =>
                    KafkaMessages.Decode(type, new(from) { IsFlexible = version >= api.Flexible }, version);
            }
        }
    }

    // A well-formed request gets a well-formed response. A damaged one may be refused, but breaks nothing.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Category", "Slow")]
    public async Task The_door_withstands_random_and_damaged_requests(ulong seed)
    {
        var random = new Prng(seed);
        foreach ((KafkaApi api, short version, Type request, Type response) in Versions())
        {
            if (api.Key == SaslAuthenticateApi.Key) { continue; } // Every failed login takes half a second.
            var node = new FakeNode(Quorate.Kafka.Machine.KafkaKind.Machine);
            using var keyspace =
                new KafkaKeyspace(node, node.Keyspaces.Find(FakeNode.Shard)!.Name, new LogLines());
            await node.AddBrokerAsync(node.Node, 9092);
            await ServeAsync(keyspace, KafkaApi.Find(3)!, 1, Hex("00000001 000174"), typeof(MetadataResponse));
            for (int i = 0; i < 12; i++)
            {
                bool allowsNulls = (api.Name, version) != ("OffsetFetch", 1); // Its list is nullable from version 2.
                Guid topic = keyspace.TopicIds.Of(EmptyStore.Instance, 1);
                IMessage message = KafkaMessages.Random(request, random, topic, allowsNulls);
                byte[] body = KafkaMessages.Encode(message, api, version);
                bool isDamaged = body.Length > 0 && i % 3 == 2;
                if (isDamaged) { body[random.Below(body.Length)] = (byte)random.Below(256); }
                Exception? failure =
                    await Record.ExceptionAsync(() => ServeAsync(keyspace, api, version, body, response));
                Assert.True(
                    failure is null or OperationCanceledException
                        || (isDamaged && failure is MalformedRequestException),
                    $"{api.Name} {version} {Convert.ToHexString(body)}: {failure}");
            }
        }
    }

    private static async Task ServeAsync(
        KafkaKeyspace keyspace, KafkaApi api, short version, byte[] body, Type response)
    {
        using var gone = new CancellationTokenSource();
        var session = new KafkaSession(keyspace, "kafka", remote: null, gone.Token);
        using IDisposable memory = session.Memory;
        bool isFlexible = version >= api.Flexible;
        var call = new KafkaCall(session, api, version, 0, new(body) { IsFlexible = isFlexible });
        call.Hurry();
        Task serving = KafkaCalls.ServeAsync(call);
        if (api.Waits) { await gone.CancelAsync(); } // It may be waiting for the other members of a group.
        await serving;
        var answer = new WireReader(call.Answer.Bytes.WrittenMemory[8..]) { IsFlexible = isFlexible };
        if (api.Key != ApiVersionsApi.Key) { answer.Tags(); }
        KafkaMessages.Decode(response, answer, version);
        Assert.Equal(0, answer.Remaining);
    }

    private static IEnumerable<(KafkaApi Api, short Version, Type Request, Type Response)> Versions() =>
        from each in KafkaMessages.All
        from version in Enumerable.Range(each.Api.Advertised, each.Api.Most - each.Api.Advertised + 1)
        select (each.Api, (short)version, each.Request, each.Response);

    private static byte[] Hex(string text) => Convert.FromHexString(text.Replace(" ", "", StringComparison.Ordinal));
}

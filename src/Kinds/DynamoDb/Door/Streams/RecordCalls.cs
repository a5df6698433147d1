using System.IO.Hashing;
using System.Text;
using System.Text.Json;
using Quorate.DynamoDb.Door.Api;
using Quorate.DynamoDb.Door.Api.Tables;
using Quorate.DynamoDb.Door.Json;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Streams;

namespace Quorate.DynamoDb.Door.Streams;

/// <summary>The calls that read a shard of a stream.</summary>
internal static class RecordCalls
{
    private const string AtNumber = "AT_SEQUENCE_NUMBER";
    private const string AfterNumber = "AFTER_SEQUENCE_NUMBER";
    private const string Latest = "LATEST";

    /// <summary>Serves GetShardIterator.</summary>
    public static async ValueTask GetIteratorAsync(TableCall call)
    {
        Parameters request = new Parameters(call.Request).Require("StreamArn", "ShardId", "ShardIteratorType");
        string arn = request.StreamArn("StreamArn")!;
        string shard = request.ShardId("ShardId")!;
        string? type = request.Choice("ShardIteratorType", AfterNumber, Latest, AtNumber, "TRIM_HORIZON");
        string? sequence = request.SequenceNumber();
        request.Check();
        if ((type is AtNumber or AfterNumber) != (sequence is not null))
        {
            throw DynamoDbException.Validation(
                $"SequenceNumber is required for {AtNumber} and {AfterNumber}, and not allowed for other types");
        }

        TableStream stream = await TableStream.OpenAsync(call, arn);
        StreamShardId id = StreamShardId.Parse(shard) ?? throw TableStream.NoSuchShard();
        (StreamPage page, StreamSegment segment) = await stream.ReadAsync(id);
        long? after = type == Latest ? segment.Last : null;
        if (sequence is not null)
        {
            after = id.NumberIn(sequence) is { } number && number >= segment.Start && number <= segment.Last
                ? Math.Max(segment.Start, type == AtNumber ? number - 1 : number)
                : throw DynamoDbException.Validation($"Invalid SequenceNumber {sequence} for the shard {id}");
        }

        CheckPosition(page, segment, after);
        call.Json.WriteString("ShardIterator", new ShardIterator(arn, id, after).TextAt(call.Keyspace.Node.Level));
    }

    /// <summary>Serves GetRecords.</summary>
    public static async ValueTask GetRecordsAsync(TableCall call)
    {
        var request = new Parameters(call.Request);
        string? text = request.Require("ShardIterator").Iterator();
        int limit = request.Limit(ReadStream.MaxRecords);
        request.Check();
        var iterator = ShardIterator.Parse(text!);
        TableStream stream = await TableStream.OpenAsync(call, iterator.Arn);
        await call.ReserveAsync(TableLimits.MaxPageBytes);
        (StreamPage page, StreamSegment segment) = await stream.ReadAsync(iterator.Shard, iterator.After ?? 0, limit);

        // Only a reset moves the start of a segment. The iterator then continues with the first record after it.
        if (iterator.After < segment.Start) { iterator = iterator with { After = segment.Start }; }
        CheckPosition(page, segment, iterator.After);

        long number = iterator.After ?? page.Head.HorizonOf(segment);
        string region = call.Region;
        call.Json.WriteStartArray("Records");
        foreach (StreamRecord record in page.Records)
        {
            WriteRecord(call.Json, region, stream, iterator.Shard.SequenceOf(++number), record);
        }

        call.Json.WriteEndArray();
        if (number < segment.Last || !page.IsClosed(segment))
        {
            call.Json.WriteString(
                "NextShardIterator", (iterator with { After = number }).TextAt(call.Keyspace.Node.Level));
        }
    }

    private static void CheckPosition(StreamPage page, StreamSegment segment, long? after)
    {
        if (after < page.Head.HorizonOf(segment))
        {
            throw new DynamoDbException(
                "TrimmedDataAccessException", "The requested records are older than 24 hours and have been trimmed.");
        }

        if (after > segment.Last)
        {
            throw new DynamoDbException(
                "ExpiredIteratorException", "The iterator is beyond the end of the shard. Request a new one.");
        }
    }

    private static void WriteRecord(
        Utf8JsonWriter json, string region, TableStream stream, string sequence, StreamRecord record)
    {
        // The time distinguishes the records of keyspaces whose streams have the same id.
        UInt128 id = XxHash128.HashToUInt128(Encoding.UTF8.GetBytes($"{stream.Definition.Id} {sequence}"), record.Wall);
        json.WriteStartObject();
        json.WriteString("eventID", $"{id:x32}");
        json.WriteString("eventName", record.Event switch
        {
            StreamEvent.Insert => "INSERT",
            StreamEvent.Modify => "MODIFY",
            _ => "REMOVE",
        });
        json.WriteString("eventVersion", "1.1");
        json.WriteString("eventSource", "aws:dynamodb");
        json.WriteString("awsRegion", region);
        if (record.Event == StreamEvent.Expire)
        {
            json.WriteStartObject("userIdentity");
            json.WriteString("PrincipalId", "dynamodb.amazonaws.com");
            json.WriteString("Type", "Service");
            json.WriteEndObject();
        }

        json.WriteStartObject("dynamodb");
        json.WriteNumber("ApproximateCreationDateTime", record.Wall / 1000);
        ValueJson.WriteItem(json, "Keys", record.Key);
        if (record.New is not null) { ValueJson.WriteItem(json, "NewImage", record.New); }
        if (record.Old is not null) { ValueJson.WriteItem(json, "OldImage", record.Old); }
        json.WriteString("SequenceNumber", sequence);
        json.WriteNumber("SizeBytes", record.Size);
        json.WriteString("StreamViewType", StreamNames.ViewTypeOf(stream.Definition));
        json.WriteEndObject();
        json.WriteEndObject();
    }
}

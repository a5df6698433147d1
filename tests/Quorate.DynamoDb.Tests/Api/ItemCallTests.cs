using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Quorate.Replication;
using Xunit;

namespace Quorate.DynamoDb.Tests.Api;

/// <summary>The responses of the calls on items.</summary>
public sealed class ItemCallTests : ApiDoor
{
    private const string Add =
        "$T,'Key':{$1},'UpdateExpression':'ADD n :n','ExpressionAttributeValues':{':n':{'N':'1'}}";

    private const string IfMissing =
        "'ConditionExpression':'attribute_not_exists(p)','ReturnValuesOnConditionCheckFailure':'ALL_OLD'";

    [Fact]
    public async Task An_empty_key_is_an_invalid_transaction_and_not_a_cancelled_one()
    {
        RawTableResponse response = await AskAsync(
            "TransactWriteItems", "'TransactItems':[{'Delete':{$T,'Key':{'p':{'S':''},'s':{'N':'1'}}}}]");
        Assert.EndsWith("#ValidationException", $"{response.Json["__type"]}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Writes_return_the_requested_attributes()
    {
        await ExpectAsync("PutItem", "$T,'Item':{$1},'ReturnValues':'ALL_OLD'", "");
        await ExpectAsync("UpdateItem", Add + ",'ReturnValues':'UPDATED_OLD'", "");
        await ExpectAsync("UpdateItem", Add + ",'ReturnValues':'UPDATED_OLD'", "'Attributes':{'n':{'N':'1'}}");
        await ExpectAsync("UpdateItem", Add + ",'ReturnValues':'UPDATED_NEW'", "'Attributes':{'n':{'N':'3'}}");
        await ExpectAsync("UpdateItem", Add + ",'ReturnValues':'ALL_NEW'", "'Attributes':{$1,'n':{'N':'4'}}");
        await ExpectAsync("GetItem", "'TableName':$arn,'Key':{$1},'ProjectionExpression':'absent'", "'Item':{}");

        RawTableResponse refusal = await AskAsync("PutItem", "$T,'Item':{$1}," + IfMissing);
        Assert.Equal("ConditionalCheckFailedException", refusal.Code);
        AssertJson("$1,'n':{'N':'4'}", refusal.Json["Item"]);
        await ExpectAsync("DeleteItem", "$T,'Key':{$1},'ReturnValues':'ALL_OLD'", "'Attributes':{$1,'n':{'N':'4'}}");
    }

    [Fact]
    public async Task An_update_creates_its_item_unless_it_only_removes()
    {
        await ExpectAsync("UpdateItem", "$T,'Key':{$1},'UpdateExpression':'REMOVE a.b','ReturnValues':'ALL_NEW'", "");
        await ExpectAsync("GetItem", "$T,'Key':{$1}", "");
        await DoAsync("UpdateItem", "$T,'Key':{$1}");
        await ExpectAsync("GetItem", "$T,'Key':{$1}", "'Item':{$1}");
    }

    [Theory]
    [InlineData("UpdateItem", Add)]
    [InlineData("TransactWriteItems", "'TransactItems':[{'Update':{" + Add + "}}]")]
    public async Task A_retry_after_an_unknown_outcome_adds_once(string operation, string request)
    {
        Door.Node.LosesOutcomes = true;
        Assert.Equal(500, (await AskAsync(operation, request, ("amz-sdk-invocation-id", "a"))).Status);
        Door.Node.LosesOutcomes = false;
        await ExpectAsync("GetItem", "$T,'Key':{$1}", "'Item':{$1,'n':{'N':'1'}}");
        Assert.Equal(200, (await AskAsync(operation, request, ("amz-sdk-invocation-id", "a"))).Status);
        Assert.Equal(200, (await AskAsync(operation, request, ("amz-sdk-invocation-id", "b"))).Status);
        await ExpectAsync("GetItem", "$T,'Key':{$1}", "'Item':{$1,'n':{'N':'2'}}");
    }

    [Fact]
    public async Task A_query_pages_backward_with_legacy_keys_and_a_projection()
    {
        const string Query = """
            $T,'KeyConditions':{'p':{'ComparisonOperator':'EQ','AttributeValueList':[{'S':'a'}]}},
            'ProjectionExpression':'s','ScanIndexForward':false,
            """;
        const string One = "'Count':1,'ScannedCount':1,";
        await DoAsync("PutItem", "$T,'Item':{$1}");
        await DoAsync("PutItem", "$T,'Item':{$2}");
        await ExpectAsync("Query", Query + "'Limit':1", One + "'Items':[{'s':{'N':'2'}}],'LastEvaluatedKey':{$2}");
        await ExpectAsync("Query", Query + "'ExclusiveStartKey':{$2}", One + "'Items':[{'s':{'N':'1'}}]");
        await ExpectAsync("Scan", "$T,'Select':'COUNT'", "'Count':2,'ScannedCount':2");
    }

    [Fact]
    public async Task Capacity_counts_the_table_and_its_indexes()
    {
        await ExpectAsync(
            "PutItem",
            $"$T,'Item':{Large(1, 4500)},'ReturnConsumedCapacity':'INDEXES','ReturnItemCollectionMetrics':'SIZE'",
            """
            'ConsumedCapacity':{$T,'CapacityUnits':11,'Table':{'CapacityUnits':5},
              'LocalSecondaryIndexes':{'local':{'CapacityUnits':5}},
              'GlobalSecondaryIndexes':{'global':{'CapacityUnits':1}}},
            'ItemCollectionMetrics':{'ItemCollectionKey':{'p':{'S':'a'}},'SizeEstimateRangeGB':[0.0,1.0]}
            """);
        const string Total = ",'ReturnConsumedCapacity':'TOTAL'";
        JsonNode batch = await DoAsync("BatchGetItem", "'RequestItems':{'shop':{'Keys':[{$1},{$2}]}}" + Total);
        AssertJson("$T,'CapacityUnits':1.5", batch["ConsumedCapacity"]![0]);
        JsonNode atomic = await DoAsync("TransactGetItems", "'TransactItems':[{'Get':{$T,'Key':{$1}}}]" + Total);
        AssertJson("$T,'CapacityUnits':4,'ReadCapacityUnits':4", atomic["ConsumedCapacity"]![0]);
    }

    [Fact]
    public async Task The_unprocessed_part_of_a_batch_is_the_next_request()
    {
        int[] numbers = [.. Enumerable.Range(0, 43)];
        (int writes, int proposals) = (0, 0);

        // A large batch becomes several commands, of which the node refuses one.
        Door.Node.BeforeProposal = _ =>
            Door.Node.Outcome = ++proposals == 2 ? RequestOutcome.TooBusy : RequestOutcome.Done;
        foreach (int[] part in numbers.Chunk(25))
        {
            var puts = part.Select(static number => "{'PutRequest':{'Item':" + Large(number, 400_000) + "}}");
            writes += (await DrainAsync("BatchWriteItem", $"[{string.Join(',', puts)}]", "UnprocessedItems")).Count;
        }

        string keys = string.Join(',', numbers.Select(static number => "{'p':{'S':'a'},'s':{'N':'" + number + "'}}"));
        List<JsonNode> reads =
            await DrainAsync("BatchGetItem", $"{{'ProjectionExpression':'s','Keys':[{keys}]}}", "UnprocessedKeys");
        Assert.Equal((3, 2), (writes, reads.Count));
        Assert.Equal(
            numbers.Select(static number => $"{number}"),
            reads.SelectMany(static read => read["Responses"]!["shop"]!.AsArray())
                .Select(static item => $"{Assert.Single(item!.AsObject()).Value!["N"]}"));
    }

    [Fact]
    public async Task A_canceled_transaction_has_a_reason_for_each_action_and_no_effect()
    {
        const string First = "'TransactItems':[{'Put':{$T,'Item':{$2}}},";
        await DoAsync("PutItem", "$T,'Item':{$1}");
        RawTableResponse refusal =
            await AskAsync("TransactWriteItems", First + "{'ConditionCheck':{$T,'Key':{$1}," + IfMissing + "}}]");
        Assert.Equal("TransactionCanceledException", refusal.Code);
        AssertJson("'Code':'None'", refusal.Json["CancellationReasons"]![0]);
        AssertJson(
            "'Code':'ConditionalCheckFailed','Message':'The conditional request failed','Item':{$1}",
            refusal.Json["CancellationReasons"]![1]);

        refusal = await AskAsync("TransactWriteItems", First + "{'Delete':{$T,'Key':{}}},{'Put':{$T,'Item':{}}}]");
        Assert.Contains("[None, ValidationError, None]", $"{refusal.Json}", StringComparison.Ordinal);
        await ExpectAsync(
            "TransactGetItems",
            "'TransactItems':[{'Get':{$T,'Key':{$2}}},{'Get':{$T,'Key':{$1}}}]",
            "'Responses':[{},{'Item':{$1}}]");
    }

    private static string Large(int number, int bytes) =>
        "{'p':{'S':'a'},'s':{'N':'" + number + "'},'g':{'S':'g'},'v':{'S':'" + new string('v', bytes) + "'}}";

    private async Task<List<JsonNode>> DrainAsync(string operation, string items, string rest)
    {
        List<JsonNode> responses = [];
        for (string next = $"{{'shop':{items}}}"; next != "{}"; next = responses[^1][rest]!.ToJsonString())
        {
            responses.Add(await DoAsync(operation, $"'RequestItems':{next}"));
            Assert.InRange(responses.Count, 1, 2);
            Door.Node.Outcome = RequestOutcome.Done;
        }

        return responses;
    }
}

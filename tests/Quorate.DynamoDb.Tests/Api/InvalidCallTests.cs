using System.Text.Json.Nodes;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.DynamoDb.Tests.Api;

/// <summary>An invalid request gets an error that names its fault, and never reaches the log.</summary>
public sealed class InvalidCallTests : ApiDoor
{
    private const string Put = "{'PutRequest':{'Item':{$1}}}";
    private const string Delete = "{'Delete':{$T,'Key':{$1}}}";
    private const string NewIndex = "'GlobalSecondaryIndexUpdates':[{'Create':{'IndexName':'other',$index}}]";

    // Each use of a value is a copy in the log, so this action counts as 500 KB.
    private static readonly string Repetitive = "{'Delete':{$T,'Key':{$1},"
        + $"'ConditionExpression':'a IN ({Times(100, ":v")[1..^1]})',"
        + "'ExpressionAttributeValues':{':v':{'S':'" + new string('v', 5000) + "'}}}}";

    private static readonly (string Operation, string Request, string Message)[] Invalid =
    [
        ("GetItem", "", "1 validation error detected: Value null at 'tableName' failed to satisfy constraint"),
        ("GetItem", "'TableName':'a b'", "regular expression pattern"),
        ("GetItem", $"'TableName':'{string.Concat(Enumerable.Repeat("😀", 9000))}x'", "equal to 255"),
        ("GetItem", "$T,'Key':{$1,'x':{'N':'1'}}", "does not match the schema"),
        ("PutItem", "$T,'ReturnValues':'x','ReturnConsumedCapacity':'x'", "3 validation errors"),
        ("PutItem", "$T,'Item':{$1},'ReturnValues':'ALL_NEW'", "ALL_OLD or NONE"),
        ("UpdateItem", "$T,'Key':{$1},'UpdateExpression':'REMOVE s'", "part of the key"),
        ("UpdateItem", "$T,'Key':{$1},'UpdateExpression':''", "1 validation error detected: Invalid UpdateExpression"),
        ("PutItem", "$T,'Item':{$1,'x':{'NS':[]}}", "1 validation error detected: One or more"),
        ("DeleteItem", "$T,'Key':{$1},'ConditionExpression':'a = :v','ExpressionAttributeValues':{':v':{'SS':[]}}",
            "1 validation error detected: One or more"),
        ("Query", "$T,'Select':'SPECIFIC_ATTRIBUTES'", "1 validation error detected: Must specify"),
        ("Query", "$T", "Either the KeyConditions"),
        ("Query", "$T,'KeyConditions':{},'KeyConditionExpression':'a'", "Can not use both"),
        ("Scan", "$T,'Segment':2,'TotalSegments':2", "zero-based"),
        ("Scan", "$T,'Select':'COUNT','ProjectionExpression':'a'", "only the Count"),
        ("Scan", "$T,'IndexName':'other'", "does not have the specified index"),
        ("Scan", "$T,'IndexName':'global','ConsistentRead':true", "Consistent reads"),
        ("Scan", "$T,'IndexName':'global','ProjectionExpression':'g, v'", "does not project [v]"),
        ("BatchGetItem", "'RequestItems':{'shop':{'Keys':[{$1}]},$arn:{'Keys':[{$1}]}}", "duplicates"),
        ("BatchGetItem", "'RequestItems':{'shop':{'Keys':" + Times(101, "{}") + "}}", "equal to 100"),
        ("BatchWriteItem", "'RequestItems':{'shop':[" + Put + ",{'PutRequest':{'Item':{}}}]}", "not match the schema"),
        ("BatchWriteItem", $"'RequestItems':{{'shop':{Times(13, Put)},'new':{Times(13, Put)}}}", "Too many items"),
        ("TransactWriteItems", $"'TransactItems':{Times(2, Delete)}", "multiple operations on one item"),
        ("TransactWriteItems", $"'TransactItems':{Times(101, Delete)}", "equal to 100"),
        ("TransactWriteItems", "'TransactItems':[{'Put':{},'Delete':{}}]", "only contain one"),
        ("TransactWriteItems", $"'TransactItems':{Times(9, Repetitive)}", "cannot exceed 4MB"),
        ("CreateTable", "$new", "must both be specified"),
        ("CreateTable", "$new,$units,'GlobalSecondaryIndexes':[{'IndexName':'other',$index}]", "not defined"),
        ("CreateTable", "$new,$units,'SSESpecification':{'Enabled':true}", "does not support"),
        ("CreateTable", "$new,$units,'Tags':[{'Key':'quorate:counters','Value':'n p'}]", "primary key"),
        ("CreateTable", "$new,$units,'GlobalSecondaryIndexes':[]", "List of GlobalSecondaryIndexes is empty"),
        ("CreateTable", "$new,$units,'OnDemandThroughput':{'MaxReadRequestUnits':1}", "BillingMode is PROVISIONED"),
        ("CreateTable", "$new,$units,'VectorIndexes':[{}]", "does not support VectorIndexes"),
        ("CreateTable", "$new,$units,'SSESpecification':{'KMSMasterKeyId':'k'}", "does not support"),
        (
            "UpdateContinuousBackups", "$T,'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':true}",
            "UpdateContinuousBackups cannot enable it"),
        ("UpdateTable", "$T", "at least one"),
        ("UpdateTable", "$T,'BillingMode':'PROVISIONED',$units", "must be specified for index: global"),
        ("UpdateTable", NewIndex + ",$T,'AttributeDefinitions':[{'AttributeName':'g','AttributeType':'N'}]", "redef"),
        ("TagResource", "'ResourceArn':$arn,'Tags':[{'Key':'quorate:counters','Value':'n'}]", "Only CreateTable"),
    ];

    private static readonly (string Operation, string Request)[] Valid =
    [
        ("PutItem", "$T,'Item':{$1},'Expected':{'x':{'Exists':false}},'ReturnValues':'NONE'"),
        ("Scan", "$T,'Limit':1,'Segment':0,'TotalSegments':1,'ExclusiveStartKey':{$1},'ConsistentRead':true"),
        ("BatchGetItem", "'RequestItems':{'shop':{'Keys':[{$1}],'AttributesToGet':['p']}}"),
        ("BatchWriteItem", "'RequestItems':{'shop':[" + Put + ",{'DeleteRequest':{'Key':{$2}}}]}"),
        ("TransactGetItems", "'TransactItems':[{'Get':{$T,'Key':{$1}}}]"),
        ("TransactWriteItems", $"'TransactItems':[{Delete}],'ClientRequestToken':'t'"),
        ("TagResource", "'ResourceArn':$arn,'Tags':[{'Key':'k','Value':'v'}]"),
        ("UntagResource", "'ResourceArn':$arn,'TagKeys':['k']"),
        ("UpdateTable", "$T,'AttributeDefinitions':[$g]," + NewIndex),
        ("UpdateTable", "$T,'GlobalSecondaryIndexUpdates':[{'Delete':{'IndexName':'global'}}]"),
        ("UpdateTable", "$T,'OnDemandThroughput':{'MaxReadRequestUnits':1},'WarmThroughput':{'ReadUnitsPerSecond':1}"),
        ("DeleteTable", "$T"),
        ("CreateTable", "$shop"),
        ("CreateTable", "$new,$units,'StreamSpecification':{'StreamEnabled':true,'StreamViewType':'KEYS_ONLY'}"),
    ];

    [Fact]
    public async Task Each_rule_has_its_message()
    {
        int proposals = Door.Node.Proposals;
        foreach ((string operation, string request, string message) in Invalid)
        {
            RawTableResponse response = await AskAsync(operation, request);
            Assert.Contains(message, $"{response.Json["message"]}", StringComparison.Ordinal);
            Assert.Equal("ValidationException", response.Code);
            Assert.InRange($"{response.Json["message"]}".Length, 1, 3000);
        }

        Assert.Equal(proposals, Door.Node.Proposals);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task No_value_in_any_place_of_a_request_fails_the_server()
    {
        foreach ((string operation, string request) in Valid)
        {
            await DoAsync(operation, request);
            for (int place = 1; place < Walk(Parse(request)).Count(); place++)
            {
                foreach (string value in (string[])["null", "\"\"", "-1", "1e30", "true", "[]", "{}"])
                {
                    JsonNode changed = Parse(request);
                    Walk(changed).ElementAt(place).ReplaceWith(JsonNode.Parse(value));
                    RawTableResponse response = await Client.AskAsync(operation, changed.ToJsonString());
                    Assert.True(response.Status is 200 or 400, changed.ToJsonString());
                }
            }
        }

        Assert.Equal(1, Client.Connects);
    }

    private static string Times(int count, string json) => $"[{string.Join(',', Enumerable.Repeat(json, count))}]";

    private static IEnumerable<JsonNode> Walk(JsonNode? node) => node switch
    {
        JsonObject members => [node, .. members.SelectMany(static member => Walk(member.Value))],
        JsonArray elements => [node, .. elements.SelectMany(Walk)],
        _ => [node!],
    };
}

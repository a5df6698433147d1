using Quorate.Cli.Tests.Kinds;
using Quorate.Client.Calls;
using Quorate.Fixtures;
using Xunit;

namespace Quorate.Cli.Tests.DynamoDb;

/// <summary>Which right of the cluster's users each operation on a table needs.</summary>
[Trait("Category", "Long")]
public sealed class TableRightsTests
{
    private const string Table = "'TableName':'list'";
    private const string Key = "'Key':{'p':{'S':'p'},'s':{'S':'s'}}";
    private const string Item = "'Item':{'p':{'S':'p'},'s':{'S':'s'}}";
    private const string Condition = "'ConditionExpression':'attribute_exists(v)'";
    private const string One = "'ExpressionAttributeValues':{':x':{'N':'1'}}";
    private const string Arn = "'ResourceArn':'arn:aws:dynamodb:us-east-1:000000000000:table/list'";

    private static readonly (string Needs, string Operation, string Fields)[] Requests =
    [
        ("", "DescribeTable", Table),
        ("", "DescribeTimeToLive", Table),
        ("", "ListTagsOfResource", Arn),
        ("read", "GetItem", $"{Table},{Key}"),
        ("read", "Scan", Table),
        ("read", "Query", DynamoDbSample.Partition),
        ("read", "BatchGetItem", "'RequestItems':{'list':{'Keys':[{'p':{'S':'p'},'s':{'S':'s'}}]}}"),
        ("read", "TransactGetItems", "'TransactItems':[{'Get':{" + $"{Table},{Key}" + "}}]"),
        ("read", "TransactWriteItems", "'TransactItems':[{'ConditionCheck':{" + $"{Table},{Key},{Condition}" + "}}]"),
        ("write", "PutItem", $"{Table},{Item}"),
        ("write", "UpdateItem", $"{Table},{Key},'UpdateExpression':'REMOVE v'"),
        ("write", "UpdateItem", $"{Table},{Key},'UpdateExpression':'SET n = :x',{One}"),
        ("write", "DeleteItem", $"{Table},{Key}"),
        ("write", "BatchWriteItem", "'RequestItems':{'list':[{'PutRequest':{" + Item + "}}]}"),
        ("write", "TransactWriteItems", "'TransactItems':[{'Put':{" + $"{Table},{Item}" + "}}]"),
        ("read,write", "PutItem", $"{Table},{Item},{Condition}"),
        ("read,write", "PutItem", $"{Table},{Item}," + "'Expected':{'v':{'Exists':false}}"),
        ("read,write", "UpdateItem", $"{Table},{Key},'ReturnValues':'ALL_NEW'"),
        ("read,write", "UpdateItem", $"{Table},{Key},'UpdateExpression':'SET m = n + :x',{One}"),
        ("read,write", "UpdateItem", $"{Table},{Key},'UpdateExpression':'ADD n :x',{One}"),
        ("read,write", "UpdateItem", $"{Table},{Key}," + "'AttributeUpdates':{'n':{'Action':'ADD','Value':{'N':'1'}}}"),
        ("read,write", "TransactWriteItems",
            "'TransactItems':[{'Update':{" + $"{Table},{Key},'UpdateExpression':'ADD n :x',{One}" + "}}]"),
        ("read,write", "DeleteItem", $"{Table},{Key},'ReturnValues':'ALL_OLD'"),
        ("read,write", "TransactWriteItems", "'TransactItems':[{'Put':{" + $"{Table},{Item},{Condition}" + "}}]"),
        ("manage", "UpdateTable", $"{Table},'DeletionProtectionEnabled':false"),
        ("manage", "TagResource", Arn + ",'Tags':[{'Key':'k','Value':'v'}]"),
        ("manage", "UntagResource", $"{Arn},'TagKeys':['k']"),
        ("manage", "UpdateTimeToLive", Table + ",'TimeToLiveSpecification':{'Enabled':true,'AttributeName':'t'}"),
        ("manage", "UpdateContinuousBackups",
            Table + ",'PointInTimeRecoverySpecification':{'PointInTimeRecoveryEnabled':false}"),
        ("manage", "DeleteTable", Table),
        ("manage", "CreateTable", $"{Table},{DynamoDbSample.Schema}"),
    ];

    [Fact]
    public async Task Each_operation_needs_its_rights()
    {
        KindSample kind = RightsCluster.Sample("dynamodb");
        await using RightsCluster rights = await RightsCluster.StartAsync([kind]);
        using KindConnection root = await rights.LoginAsync(kind, RightsCluster.Root);
        await root.DemandAsync("CreateTable", $"{{'TableName':'list-secret',{DynamoDbSample.Schema}}}");
        foreach (string right in (string[])["read", "write", "read,write", "manage"])
        {
            UserLogin user = await rights.AddUserAsync($"{right} dynamodb --exact list");
            using KindConnection client = await rights.LoginAsync(kind, user);
            Assert.Equal("list", (string?)Assert.Single(
                (await client.DemandAsync("ListTables", "{}"))["TableNames"]!.AsArray()));
            foreach ((string needs, string operation, string fields) in Requests)
            {
                string code = (await client.AskUntilServedAsync(operation, $"{{{fields}}}")).Code;
                Assert.Equal(
                    (right, operation, fields, right.Contains(needs, StringComparison.Ordinal)),
                    (right, operation, fields, code != "AccessDeniedException"));
            }

            const string Get = """["get",{"TableName":"list","Key":{"p":{"S":"p"},"s":{"S":"s"}}}]""";
            Assert.Equal(right.StartsWith('r'), await rights.CommitsAsync(user, kind.Name, Get));
            string add = ("['update',{" + $"{Table},{Key},'UpdateExpression':'ADD n :x',{One}" + "}]")
                .Replace('\'', '"');
            Assert.Equal(right == "read,write", await rights.CommitsAsync(user, kind.Name, add));
        }
    }
}

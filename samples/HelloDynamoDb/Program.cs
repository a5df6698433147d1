using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Amazon.Runtime;

// Any access key works until you enable authentication.
var settings = new AmazonDynamoDBConfig { ServiceURL = args[0], AuthenticationRegion = "us-east-1" };
using var tables = new AmazonDynamoDBClient(new BasicAWSCredentials("dev", "dev"), settings);

UpdateItemResponse sale = await tables.UpdateItemAsync(new()
{
    TableName = "products",
    Key = new() { ["id"] = new("tea") },
    UpdateExpression = "SET stock = stock - :sold",
    ConditionExpression = "stock >= :sold",
    ExpressionAttributeValues = new() { [":sold"] = new() { N = "3" } },
    ReturnValues = ReturnValue.UPDATED_NEW,
});
Console.WriteLine($"stock: {sale.Attributes["stock"].N}");

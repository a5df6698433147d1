using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Amazon.S3;
using Quorate.Client;
using StackExchange.Redis;

namespace Shop.Common;

/// <summary>Registers the standard clients of Quorate's protocols. Each of them knows all members.</summary>
internal static class Stores
{
    public static void AddRedis(this WebApplicationBuilder builder) =>
        builder.Services.AddSingleton(static all => all.GetRequiredService<IConnectionMultiplexer>().GetDatabase());

    public static void AddDynamoDb(this WebApplicationBuilder builder) =>
        builder.Services.AddSingleton<IAmazonDynamoDB>(_ => new AmazonDynamoDBClient(
            Credentials(builder.Configuration),
            Connect(new AmazonDynamoDBConfig(), builder.Configuration.Connection("quorate-dynamodb"))));

    public static void AddS3(this WebApplicationBuilder builder) =>
        builder.Services.AddSingleton<IAmazonS3>(_ => new AmazonS3Client(
            Credentials(builder.Configuration),
            Connect(new AmazonS3Config { ForcePathStyle = true }, builder.Configuration.Connection("quorate-s3"))));

    /// <summary>Returns the part of a transaction that changes the DynamoDB tables.</summary>
    public static DynamoDbPart Tables(this QuorateTransaction transaction) => transaction.DynamoDb("dynamodb");

    public static string Connection(this IConfiguration configuration, string name) =>
        configuration.GetConnectionString(name)
        ?? throw new InvalidOperationException($"The setting ConnectionStrings:{name} is missing.");

    // Quorate accepts any access key until you enable authentication.
    private static BasicAWSCredentials Credentials(ConfigurationManager configuration) =>
        new(configuration["Aws:AccessKey"] ?? "shop", configuration["Aws:SecretKey"] ?? "shop");

    private static T Connect<T>(T config, string urls)
        where T : ClientConfig
    {
        Uri[] members = [.. urls.Split(',').Select(static url => new Uri(url))];
        config.ServiceURL = members[0].OriginalString;
        config.AuthenticationRegion = "us-east-1";
        config.HttpClientFactory = new MemberFailover(members);
        config.MaxErrorRetry = 2;
        return config;
    }
}

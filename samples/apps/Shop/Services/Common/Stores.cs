using Amazon.DynamoDBv2;
using Amazon.Runtime;
using Amazon.S3;
using Quorate.Aws;
using Quorate.Client;
using StackExchange.Redis;

namespace Shop.Common;

/// <summary>Registers the standard clients of Quorate's protocols. Each of them knows all members.</summary>
internal static class Stores
{
    private const int AwsRetries = 2;

    private static readonly TimeSpan AwsTimeout = TimeSpan.FromSeconds(10);

    public static void AddRedis(this WebApplicationBuilder builder) =>
        builder.Services.AddSingleton(static all => all.GetRequiredService<IConnectionMultiplexer>().GetDatabase());

    public static void AddDynamoDb(this WebApplicationBuilder builder) =>
        builder.Services.AddSingleton<IAmazonDynamoDB>(_ => new AmazonDynamoDBClient(
            Credentials(builder.Configuration),
            new AmazonDynamoDBConfig { Timeout = AwsTimeout, MaxErrorRetry = AwsRetries }
                .UseQuorate(builder.Configuration.Connection("quorate-dynamodb"))));

    public static void AddS3(this WebApplicationBuilder builder) =>
        builder.Services.AddSingleton<IAmazonS3>(_ => new AmazonS3Client(
            Credentials(builder.Configuration),
            new AmazonS3Config { Timeout = AwsTimeout, MaxErrorRetry = AwsRetries }
                .UseQuorate(builder.Configuration.Connection("quorate-s3"))));

    /// <summary>Returns the part of a transaction that changes the DynamoDB tables.</summary>
    public static DynamoDbPart Tables(this QuorateTransaction transaction) => transaction.DynamoDb("dynamodb");

    public static string Connection(this IConfiguration configuration, string name) =>
        configuration.GetConnectionString(name)
        ?? throw new InvalidOperationException($"The setting ConnectionStrings:{name} is missing.");

    // Quorate accepts any access key until you enable authentication.
    private static BasicAWSCredentials Credentials(ConfigurationManager configuration) =>
        new(configuration["Aws:AccessKey"] ?? "shop", configuration["Aws:SecretKey"] ?? "shop");
}

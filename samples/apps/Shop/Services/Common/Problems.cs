using System.Net.Sockets;
using Amazon.Runtime;
using Confluent.Kafka;
using Quorate.Client;
using RabbitMQ.Client.Exceptions;
using StackExchange.Redis;

namespace Shop.Common;

/// <summary>Error responses. Status 4xx is final. After 5xx, the outcome is unknown, and the caller retries.</summary>
internal static class Problems
{
    public static IResult Invalid(string why) => Results.Problem(why, statusCode: StatusCodes.Status400BadRequest);

    public static IResult NotFound(string why) => Results.Problem(why, statusCode: StatusCodes.Status404NotFound);

    public static IResult Refused(string why) =>
        Results.Problem(why, statusCode: StatusCodes.Status422UnprocessableEntity);

    /// <summary>Whether an exception comes from a call to Quorate, which can fail during a leader election.</summary>
    public static bool IsStoreFailure(Exception e) =>
        e is QuorateException or RedisException or KafkaException or AmazonServiceException or AmazonClientException
            or RabbitMQClientException or HttpRequestException or IOException or SocketException or TimeoutException;

    public static int StatusOf(Exception e) => e switch
    {
        BadHttpRequestException bad => bad.StatusCode,
        _ when IsStoreFailure(e) => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    };
}

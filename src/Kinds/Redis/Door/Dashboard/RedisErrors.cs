using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;

namespace Quorate.Redis.Door;

/// <summary>Turns Redis errors into answers of the dashboard.</summary>
internal static class RedisErrors
{
    /// <summary>Stands in for a reply that never came.</summary>
    public const string Lost =
        "TIMEOUT The cluster did not reply in time. A change may or may not have been applied, so reload the key.";

    /// <summary>The start of every error that refuses a reply for its size.</summary>
    public const string TooLarge = "ERR the reply is too large";

    /// <summary>True if the command may succeed when it asks for less.</summary>
    public static bool IsTooLarge(RespReply reply) =>
        reply.IsError && reply.ToString().StartsWith(TooLarge, StringComparison.Ordinal);

    /// <summary>Returns the error's text, with the HTTP status that fits its code.</summary>
    public static DashboardAnswer Answer(RespReply error, string keyspace)
    {
        string text = error.ToString();
        return text.Split(' ')[0] switch
        {
            "NOAUTH" => DashboardAnswer.AskForLogin(keyspace),
            "WRONGPASS" => WrongPassword(keyspace),
            "NOPERM" => DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, text),
            "WRONGTYPE" => DashboardAnswer.Refuse(StatusCodes.Status409Conflict, text),
            "ERR" => DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, text),
            _ => DashboardAnswer.Refuse(StatusCodes.Status503ServiceUnavailable, text),
        };
    }

    /// <summary>Asks for another login.</summary>
    public static DashboardAnswer WrongPassword(string keyspace) =>
        DashboardAnswer.AskForLogin(keyspace, DashboardAnswer.WrongPassword);
}

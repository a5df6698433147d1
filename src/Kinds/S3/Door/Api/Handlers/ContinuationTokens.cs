using System.Buffers.Text;
using System.Text;
using Quorate.Core;

namespace Quorate.S3.Door.Api.Handlers;

/// <summary>Marks the position of a listing, so that no XML parser takes the token for a number.</summary>
internal static class ContinuationTokens
{
    // No bucket's name begins with it, and no UTF-8 text in base64 does. Tokens without it thus stay valid.
    private const char Mark = '_';

    /// <summary>Returns the token of a position. Members of earlier releases do not understand the mark.</summary>
    public static string Of(ApiCall call, string position) => call.IsUpgraded ? Mark + position : position;

    /// <summary>Returns the token that follows a bucket. A second mark says that the name is in base64.</summary>
    public static string OfBucket(ApiCall call, string name) => Of(
        call,
        call.Exchange.Keyspace.Node.Level >= FeatureLevel.BucketRegions
            ? Mark + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(name))
            : name);

    /// <summary>Returns the bucket in the request's token. It is empty without a token.</summary>
    public static string BucketOf(ApiCall call) => PositionOf(call) switch
    {
        [Mark, .. var name] when Base64Url.IsValid(name) => Encoding.UTF8.GetString(Base64Url.DecodeFromChars(name)),
        var name => name,
    };

    /// <summary>Returns the position in the request's token. It is empty without a token.</summary>
    public static string PositionOf(ApiCall call) => call.Request.Query("continuation-token") switch
    {
        [Mark, .. var position] => position,
        var token => token ?? "",
    };
}

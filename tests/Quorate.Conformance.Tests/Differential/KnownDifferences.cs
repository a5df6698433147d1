using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace Quorate.Conformance.Tests.Differential;

/// <summary>
/// What differs from etcd 3.4.23 and why. The first line that covers a difference gives its reason; a difference that none covers, and a line
/// that covers none, fail the test.
/// </summary>
internal static class KnownDifferences
{
    private const string Texts = "Errors about malformed JSON have Quorate's own text, which names the field";
    private const string As36 = "As etcd 3.6";

    public static readonly ImmutableArray<KnownDifference> All =
    [
        Known("^(range/a target|maintenance/an action|users/permissions for no key).* process$",
            "etcd 3.4 panics and exits"),
        Known("^(range|txn)/.*order.* answer$", $"{As36}: an invalid sort order or target is refused"),
        Known("^range/a stream of parts/", "RangeStream was added in etcd 3.7"),
        Known("^watch/a revision below 0/", $"{As36}.6: a negative start is refused"),
        Known("^grpc/a token while nobody", $"{As36}: a token is ignored while authentication is disabled"),
        Known("^grpc/a path without a method", "As newer grpc-go: an unknown method returns Unimplemented"),
        Known("^grpc/(a field cut|a length|a wire|field 0|an end)",
            "A malformed message returns InvalidArgument which, unlike Internal, means that nothing happened"),
        Known("^grpc/a field of another type",
            "A field with the wrong wire type counts as unknown, as protobuf specifies"),

        Known("^maintenance/status/.* (storageversion|downgradeinfo)$", $"{As36}, which has these fields"),
        Known("^maintenance/.*alarm.* alarms", "An alarm of type NONE is not stored"),
        Known("^maintenance/.* (header.*|body|)$", $"{As36}: an Alarm response has a header"),
        Known("^maintenance/hash of the keys.* (hash_revision|answer)$",
            $"{As36}, which returns the hashed revision and can hash the compacted one"),
        Known("^cluster/updated", "Member URLs are validated first; etcd accepts any URL for an existing member"),
        Known(@"^cluster changes/added with two urls/.* member(s\[0\])?\.peerurls", "URLs stay in the order in which they were given; etcd sorts them"),

        Known(@"^cluster changes/a learner added/.* members\[0\]\.islearner$", "etcd 3.4 forgets that a member is a learner when its URLs change"),
        Known(@"^maintenance/a snapshot's first.* \[0\]\.version$",
            $"{As36}, which returns a version; Quorate returns that of its own format"),
        Known("^maintenance/downgrade|^users.*/(without a token, )?status",
            "Downgrade and AuthStatus were added in etcd 3.5"),
        Known("^users/too long a password", $"{As36}: a password has at most 72 bytes; 3.4 silently ignores the rest"),
        Known("^users/permissions/.* perm",
            "Permissions of one key are sorted by range end; etcd's order is arbitrary"),
        Known(@"^users with authentication enabled/not judged by 3\.4",
            "As etcd 3.7; 3.4 authorizes these requests partly or not at all"),
        Known("^users with authentication enabled/.*(maintenance|snapshot)",
            $"{As36}: the Maintenance service denies access with the same status as other services"),

        Known("^(lease|maintenance|cluster changes|users)/.*json http$",
            $"{As36}: gateway v2 returns 400 where v1 returns 412"),
        Known("^(put|gateway)/.*limit.*/json (error|message)$|^gateway/a body of",
            "The size is checked before decoding, so the error reports the size of the JSON"),
        Known("^gateway/null in a list", "etcd 3.4 panics, and the connection breaks"),
        Known("^gateway/(two members|a field twice|both names|null alone|a number's text with a space)", $"{As36}: refused as ambiguous or malformed"),
        Known("^gateway/(a number with (a fraction of 0|an exponent)|base64 (without|of the other)).* answer$", $"{As36}: accepted"),
        Known("^gateway/(text behind|two objects)",
            "A request is one JSON object; trailing text is refused instead of ignored"),
        Known("^gateway/(get|put|delete|head|a path|a service|a version|the alpha|a slash|two slashes|the root)",
            $"{As36}: unknown paths and methods get a JSON error, and there are no redirects"),
        Known("^(gateway/(version|health)|maintenance/an alarm raised and)/?.* (etcdcluster|etcdserver|storage|content-type|reason)$", $"{As36}, whose version is reported; `reason` is there since 3.5"),
        Known("^(gateway|watch)/.*json (error|message|code|http)", Texts),
    ];

    private static KnownDifference Known(string where, string reason) => new(new Regex(where), reason);
}

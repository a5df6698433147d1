using Quorate.Client.Calls;
using Quorate.Rpc;
using Xunit;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Etcd.Tests;

/// <summary>Clients go by a server's words: what the door says and what Quorate.Client reads are the same table, written on both sides.</summary>
public sealed class EtcdWordsTests
{
    // Goal: whoever changes an error's words learns that clients would take a refusal for an unknown outcome.
    [Fact]
    public void Clients_know_the_words_of_refusals()
    {
        Assert.All(
            [RpcErrors.NoLeader, RpcErrors.TooManyRequests, RpcErrors.NotSupportedForLearner, RpcErrors.KeyspaceNotHere],
            static error => Assert.Equal(FailureKind.NotNow, KindOf(error)));
        Assert.All(
            [RpcErrors.InvalidAuthToken, RpcErrors.OldAuthRevision, RpcErrors.UserNameEmpty],
            static error => Assert.Equal(FailureKind.BadToken, KindOf(error)));
        Assert.Equal(FailureKind.Final, KindOf(RpcErrors.Corrupt));
        Assert.Equal(FailureKind.FinalButUnknown, KindOf(RpcErrors.NoSpace));
        Assert.Equal(FailureClassifier.AuthNotEnabled, RpcErrors.AuthNotEnabled.Message);
        Assert.Equal((RpcClient.KeyspaceHeader, Freshness.Header, Freshness.AnswerHeader), (KeyspaceChoice.Header, ReadWish.Header, ReadWish.AnswerHeader));
    }

    private static FailureKind KindOf(RpcError error) => FailureClassifier.Of((StatusCode)error.Status, error.Message, wasSent: true);
}

using Quorate.Client.Calls;
using Quorate.FrontDoors.Etcd;
using Xunit;
using StatusCode = Quorate.Client.StatusCode;

namespace Quorate.Tests.FrontDoors;

/// <summary>Clients go by a server's words: what the door says and what Quorate.Client reads are the same table, written on both sides.</summary>
public sealed class EtcdWordsTests
{
    // Goal: whoever changes an error's words learns that clients would take a refusal for an unknown outcome.
    [Fact]
    public void Clients_know_the_words_of_refusals()
    {
        Assert.All(
            [EtcdErrors.NoLeader, EtcdErrors.TooManyRequests, EtcdErrors.NotSupportedForLearner, EtcdErrors.KeyspaceNotHere],
            static error => Assert.Equal(FailureKind.NotNow, KindOf(error)));
        Assert.All(
            [EtcdErrors.InvalidAuthToken, EtcdErrors.OldAuthRevision, EtcdErrors.UserNameEmpty],
            static error => Assert.Equal(FailureKind.BadToken, KindOf(error)));
        Assert.Equal(FailureKind.Final, KindOf(EtcdErrors.Corrupt));
        Assert.Equal(FailureKind.FinalButUnknown, KindOf(EtcdErrors.NoSpace));
        Assert.Equal(FailureClassifier.AuthNotEnabled, EtcdErrors.AuthNotEnabled.Message);
        Assert.Equal((RpcClient.KeyspaceHeader, Freshness.Header, Freshness.AnswerHeader), (KeyspaceChoice.Header, ReadWish.Header, ReadWish.AnswerHeader));
    }

    private static FailureKind KindOf(EtcdError error) => FailureClassifier.Of((StatusCode)error.Status, error.Message, wasSent: true);
}
